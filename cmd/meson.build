cyaml_dep = [dependency('libcyaml'), dependency('yaml-0.1')]

# What clogd is told, apart, so that it can be tested.
options_lib = static_library('options', 'options.c', 'options_help.c', 'config.c', 'folders.c', 'misread.c', 'owner.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, cyaml_dep])
options_dep = declare_dependency(link_with: options_lib, dependencies: [error_dep, cyaml_dep])

access_lib = static_library('access', 'access.c', include_directories: root, implicit_include_directories: false,
  dependencies: [service_dep, auth_dep, observe_dep, error_dep])
access_dep = declare_dependency(link_with: access_lib, dependencies: [service_dep, auth_dep, observe_dep, error_dep])

clogd = executable('clogd', 'clogd.c', 'disk.c', 'handover.c', 'leave.c', 'member.c', 'memory.c', 'notify.c', 'open_files.c', 'places.c',
  'check.c', 'fusermount.c', 'ports.c', 'preflight.c', 'process.c', 'reload.c', 'renew.c', 'running.c', 'signals.c', 'tracing.c', include_directories: root,
  implicit_include_directories: false, install: true,
  dependencies: [options_dep, access_dep, channel_dep, cluster_dep, fs_dep, http_dep, rpc_dep, service_dep, auth_dep, observe_dep,
    tls_dep, trace_send_dep, error_dep, uv_dep, dependency('libsystemd')])

# The commands of clog apart from what they ask of a server, so that they can be tested with another one.
clog_commands_lib = static_library('clog_commands', 'append_lines.c', 'clog_acl.c', 'clog_append.c', 'clog_bench.c',
  'clog_log.c', 'clog_mount.c', 'clog_read.c', 'clog_status.c', 'clog_token.c', 'histogram.c', 'input.c', 'load.c', 'members_text.c',
  'numbers.c', 'output.c', 'reader.c', 'record_json.c', 'record_text.c', 'refuse.c', 'remote.c', 'settings.c', 'target.c',
  'clog_reader.c', 'consume.c', 'handler.c', link_with: consumer_lib,
  include_directories: root, implicit_include_directories: false,
  dependencies: [options_dep, fs_dep, service_dep, auth_dep, error_dep, uv_dep, jansson_dep])
clog_commands_dep = declare_dependency(link_with: clog_commands_lib,
  dependencies: [options_dep, fs_dep, service_dep, auth_dep, error_dep, uv_dep])

backup_lib = static_library('backup', 'backup.c', 'backup_code.c', 'backup_origin.c', 'backup_reader.c', 'fill.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [clog_commands_dep, cluster_dep, log_dep, error_dep, isal_dep, dependency('threads')])
backup_dep = declare_dependency(link_with: backup_lib, dependencies: [clog_commands_dep, cluster_dep, log_dep, error_dep])

clog = executable('clog', 'backup_fetch.c', 'backup_gap.c', 'backup_list.c', 'backup_match.c',
  'clog.c', 'clog_backup.c', 'clog_cert.c', 'clog_member.c',
  'clog_recover.c', 'clog_restore.c', 'clog_verify.c', 'digest.c', 'digest_text.c', 'help.c', 'process.c',
  include_directories: root, implicit_include_directories: false, install: true,
  dependencies: [backup_dep, clog_commands_dep, client_dep, cluster_dep, tls_dep, log_dep, error_dep, isal_dep])
