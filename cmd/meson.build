cyaml_dep = [dependency('libcyaml'), dependency('yaml-0.1')]

# What clogd is told, apart, so that it can be tested.
options_lib = static_library('options', 'options/options.c', 'options/options_help.c', 'options/config.c', 'options/guess.c', 'options/init.c', 'daemon/cgroup.c', 'daemon/folders.c', 'options/misread.c', 'options/owner.c', 'options/portable.c', 'options/process.c',
  'options/options_address.c', 'options/options_render.c', 'options/stop.c', 'options/writing.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, errand_dep, service_dep, acceptor_dep, cyaml_dep])
options_dep = declare_dependency(link_with: options_lib, dependencies: [error_dep, service_dep, cyaml_dep])

access_lib = static_library('access', 'daemon/access.c', include_directories: root, implicit_include_directories: false,
  dependencies: [service_dep, auth_dep, observe_dep, error_dep])
access_dep = declare_dependency(link_with: access_lib, dependencies: [service_dep, auth_dep, observe_dep, error_dep])

# How clogd and clog mount take signals, report to systemd and hand their mounts over.
systemd_dep = dependency('libsystemd')
lifecycle_lib = static_library('lifecycle', 'lifecycle/background.c', 'lifecycle/handover.c', 'lifecycle/notice.c',
  'lifecycle/notify.c', 'lifecycle/signals.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [options_dep, fs_dep, service_dep, observe_dep, error_dep, uv_dep, systemd_dep])
lifecycle_dep = declare_dependency(link_with: lifecycle_lib,
  dependencies: [options_dep, fs_dep, service_dep, observe_dep, error_dep, uv_dep, systemd_dep])

commit = vcs_tag(input: 'options/commit.c.in', output: 'commit.c', fallback: 'unknown',
  command: ['git', '-C', meson.project_source_root(), '--git-dir=.git', 'describe', '--always', '--dirty', '--exclude=*'])

clogd = executable('clogd', commit, 'daemon/clogd.c', 'daemon/disk.c', 'daemon/leave.c', 'daemon/member.c', 'daemon/memory.c', 'daemon/open_files.c', 'daemon/places.c',
  'daemon/check.c', 'daemon/fusermount.c', 'daemon/ports.c', 'daemon/preflight.c', 'daemon/reload.c', 'daemon/renew.c', 'daemon/report.c', 'daemon/running.c', 'daemon/tracing.c', include_directories: root,
  implicit_include_directories: false, install: true,
  dependencies: [options_dep, access_dep, channel_dep, cluster_dep, fs_dep, http_dep, kafka_dep, rpc_dep, service_dep, auth_dep, observe_dep,
    tls_dep, trace_send_dep, error_dep, uv_dep, lifecycle_dep])

# The commands of clog apart from what they ask of a server, so that they can be tested with another one.
clog_commands_lib = static_library('clog_commands', 'append/append_lines.c', 'append/append_whole.c',
  'commands/clog_acl.c', 'commands/clog_append.c', 'commands/clog_bench.c',
  'commands/clog_log.c', 'commands/clog_mount.c', 'commands/clog_read.c', 'commands/clog_status.c', 'commands/clog_token.c', 'commands/histogram.c', 'tool/escape.c', 'tool/input.c', 'tool/json_line.c', 'tool/progress.c', 'commands/load.c', 'commands/members_text.c', 'commands/mount_caveats.c',
  'tool/early.c', 'tool/remote_errors.c',
  'tool/numbers.c', 'tool/output.c', 'tool/ranges.c', 'tool/reader.c', 'tool/record_text.c', 'tool/refuse.c', 'tool/remote.c', 'tool/report.c', 'tool/settings.c', 'tool/suggest.c', 'tool/syntax.c', 'tool/target.c', 'tool/target_file.c', 'tool/nearby.c', 'tool/temporary.c',
  'mount/fstab.c', 'mount/fstab_origin.c', 'mount/mount_metrics.c', 'mount/mount_options.c', 'mount/mount_wait.c',
  'commands/local_spools.c', 'mount/batch_search.c', 'mount/spool_send.c',
  'search/choice.c', 'search/label.c', 'search/lanes.c', 'search/merge.c', 'search/search.c', 'search/selection.c',
  'search/past.c', 'search/sorter.c',
  'commands/clog_history.c', 'history/cut.c', 'history/history_file.c', 'history/inventory.c', 'history/life.c',
  'history/lineage.c',
  'history/pieces.c', 'history/place.c', 'history/place_folder.c', 'history/place_rclone.c', 'history/playback.c',
  'history/rclone_error.c', 'history/rclone_settings.c', 'history/save.c', 'history/transfer.c',
  'commands/clog_reader.c', 'commands/log_list.c', 'commands/reader_list.c', 'commands/reader_notes.c', 'queue/redrive.c',
  'commands/clog_queue.c', 'queue/queue_setup.c',
  'commands/clog_key.c', 'commands/key_text.c', 'commands/compaction.c',
  'commands/clog_key_lock.c', 'lock/guard.c', 'lock/locked.c', 'lock/once.c', 'lock/terminal.c', 'tool/descendants.c',
  'commands/clog_group.c', 'commands/topic_text.c', 'tool/topics.c',
  'consume/consume.c', 'consume/dead_letter.c', 'consume/handler.c', 'consume/handler_input.c',
  'consume/input_file.c', 'consume/input_fs.c', 'consume/input_rewind.c', 'consume/job_end.c', 'consume/job_hold.c',
  'consume/job_take.c', 'consume/jobs.c', 'consume/outcome.c', 'consume/reason.c', 'consume/relay.c', 'consume/sidecar.c', link_with: consumer_lib,
  include_directories: root, implicit_include_directories: false,
  dependencies: [options_dep, lifecycle_dep, fs_dep, log_dep, service_dep, auth_dep, channel_dep, error_dep, uv_dep, jansson_dep, record_json_dep,
    dependency('libcrypto'), zstd_dep, dependency('threads')])
clog_commands_dep = declare_dependency(link_with: clog_commands_lib,
  dependencies: [options_dep, fs_dep, log_dep, service_dep, auth_dep, error_dep, uv_dep, jansson_dep])

backup_lib = static_library('backup', 'backup/backup.c', 'backup/backup_block.c', 'backup/backup_code.c', 'backup/backup_origin.c', 'backup/backup_reader.c',
  'backup/backup_retention.c', 'backup/backup_salvage.c', 'backup/backup_slips.c', 'backup/backup_state.c',
  'backup/fill.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [clog_commands_dep, cluster_dep, log_dep, error_dep, isal_dep, zstd_dep, dependency('threads')])
backup_dep = declare_dependency(link_with: backup_lib, dependencies: [clog_commands_dep, cluster_dep, log_dep, error_dep])

help_texts = custom_target('help_texts', input: ['../docs/commands.py', 'tool/commands.def'], output: 'help_texts.c',
  depend_files: '../service/flags.h',
  command: [find_program('python3'), '-B', '@INPUT0@', '--texts', '@OUTPUT@'])

clog = executable('clog', help_texts, commit, 'report/clog_report.c', 'report/machine.c', 'report/redact.c',
  'backup/backup_check.c', 'backup/backup_fetch.c', 'backup/backup_gap.c', 'backup/backup_jobs.c',
  'backup/backup_kept.c', 'backup/backup_list.c', 'backup/backup_match.c',
  'commands/client_files.c', 'commands/clog.c', 'commands/clog_backup.c', 'commands/cert_notes.c', 'commands/clog_cert.c', 'commands/clog_cluster.c', 'commands/clog_member.c',
  'commands/clog_compression.c', 'commands/clog_ids.c',
  'commands/clog_override.c',
  'commands/clog_raise.c', 'commands/clog_recover.c', 'commands/clog_restore.c', 'commands/clog_verify.c', 'backup/digest.c', 'backup/digest_text.c', 'commands/help.c',
  'tool/advice.c', 'tool/usage.c',
  include_directories: root, implicit_include_directories: false, install: true,
  dependencies: [backup_dep, clog_commands_dep, client_dep, cluster_dep, tls_dep, log_dep, error_dep, isal_dep])

# Only dev/tarball builds it.
executable('launcher', 'launcher/launcher.c', link_args: '-static', pie: false, build_by_default: false)
