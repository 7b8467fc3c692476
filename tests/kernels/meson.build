# What dev/soak kernels runs in QEMU. A second of processor time here takes half a minute there, so these are chosen cases.
#
# A row has a system test's script, its cases (or all), and optionally its setting. A case that expects something else before some
# version of Linux is listed under the newest of our kernels that is older than that. listed.py finds those that are forgotten.
# 5.10 also gets the cases that rely on the page cache, inotify, locks or /proc. The guest's clock counts instructions, so a busy
# host does not make its deadlines run out.
everywhere = [
  ['shell_habits', []],
  ['odd_calls', []],
  ['splicing', []],
  ['local_mounts', []],
  ['job_input', ['Exec.test_a_shells_word_leaves_the_position_alone']],
  ['keys_closes', ['Shells']],
  ['mount_jobs', ['Waiting.test_a_failed_handlers_child_does_not_keep_the_record']],
  ['mount_keys', ['Restarts.test_a_crash_fails_open_files_and_leaves_the_old_value']],
  ['mount_service', ['Service.test_after_a_crash_the_mount_waits_for_a_server_and_goes_on'], 'unit'],
  ['watchers', ['Restarts.test_watchers_outlast_kills'], 'unit'],
]
# Every close reaches clogd, and before 5.14 even root cannot tell which is the last.
before_5_16 = [
  ['following', ['Following']],
  ['key_requests', []],
  ['keys_closes', ['Shells'], 'root'],
  ['odd_writes', []],
  ['shell_habits', [], 'root'],
]
# A handler's stdin is a plain file at first, inotify may miss splice(2), and before 6.2 the mount cannot count a caller's descriptors.
before_6_6 = [
  ['clog_exec', []],
  ['exec_input', []],
  ['keys_closes', ['Kills']],
]
# From 6.9 on a mount outlives a crash, and spool/ has passthrough. Both sides run, since this machine's kernel shows only one.
crashes = [
  ['buffered', ['AtAMember.test_a_crash_spoils_only_the_files_that_had_something_to_lose']],
  ['buffered_outages', ['AtAMember.test_a_write_that_waits_goes_on_after_a_crash']],
  ['handover', ['Crash']],
  ['mount_locks', ['OtherFiles.test_they_outlast_a_crash', 'InACluster.test_a_lock_outlasts_a_crash_of_its_member']],
  ['mount_mapped', ['Mapped.test_after_a_crash_it_has_the_pages_that_are_kept']],
  ['mount_pending', ['Counted.test_the_count_survives_a_crash_under_systemd']],
  ['mount_pools', ['Pools.test_texts']],
  ['mount_queue', ['Continuing.test_so_does_a_crash_under_systemd']],
  ['mount_readers', ['Continuing']],
  ['periods', ['AtAMember']],
  ['random_keys', ['Sequences.test_the_close_of_a_child_does_not_use_up_the_error_of_a_crash']],
  ['spool_files', ['Costs.test_appends_and_closes_send_no_request', 'Records', 'Names.test_no_rotation_loses_repeats_or_garbles_a_line']],
  ['spool_restarts', ['Restarts.test_writers_go_through_reloads_and_crashes', 'Restarts.test_passthrough_goes_on_while_clogd_is_stopped',
    'OnItsOwnDisk.test_a_disk_that_has_filled_during_a_stop_is_emptied_again']],
  ['spool_send', ['Restored.test_a_running_daemon_goes_on']],
  ['spool_users', ['Queues.test_root_the_owner_and_the_next_owner_have_a_queue_each', 'Mappings']],
  ['stream_inode', ['StreamInode.test_so_does_a_crash_under_systemd']],
  ['watched_keys', ['AtAMember.test_after_a_crash_removals_may_have_no_name']],
  ['watched_logs', ['AtAMember.test_after_a_crash_the_stand_in_reports_changes'], 'unit'],
]
# These expect the same of all kernels, but rely on their page cache, inotify, locks, signals or /proc. They run on the oldest.
oldest = [
  ['buffered', ['Lines', 'AtAMember.test_a_producer_rotates_without_effect']],
  ['buffered_outages', ['Outages.test_writes_go_on_to_the_window_and_only_writers_wait']],
  ['first_use', [], 'unit'],
  ['handover', ['Programs']],
  ['interrupts', [], 'unit'],
  ['key_versions', []],
  ['keys_closes', ['Removals', 'Renames', 'Rights', 'Editors']],
  ['keys_closes', ['Shells', 'Kills'], 'unseen'],
  ['mount_jobs', []],
  ['mount_locks', ['AtAMember']],
  ['mount_mapped', []],
  ['mount_queue', ['Take', 'Pending']],
  ['mount_readers', ['Reading']],
  ['sending', []],
  ['shell_habits', [], 'unseen'],
  ['stream_inode', []],
  ['watched_logs', ['AtAMember'], 'unit'],
  ['watchers', ['Unprivileged'], 'unit'],
]

listed = []
foreach suite, rows : {
  'linux-5.10': everywhere + before_5_16 + before_6_6,
  'linux-6.1': everywhere + before_6_6 + crashes,
  'linux-6.12': everywhere + crashes + [['clog_exec', ['Exec.test_words_do_not_change_stdin']]],
  'linux-oldest': oldest,
}
  foreach row : rows
    setting = row.get(2, '')
    test('_'.join([row[0], row[1].get(0, 'all').split('.')[0]] + (setting == '' ? [] : [setting]) + [suite]), python,
      args: ['-B', script_files[row[0]], clogd, row[1]], env: {'CLOG_TEST_SETTING': setting}, depends: clog,
      suite: [suite, 'kernels', 'slow'], timeout: 2 * timeouts[row[0]])
    listed += ' '.join([row[0]] + row[1])
  endforeach
endforeach
test('ext4_root_linux-5.10', python, args: ['-B', files('../ext4/ext4.py'), clogd, 'Plain'], env: {'CLOG_TEST_SETTING': 'root'},
  depends: clog, suite: ['linux-5.10', 'kernels', 'slow'], timeout: 600)
# Real loggers in spool/. From 6.9 on they have passthrough, and stay up through a crash and a stop.
foreach suite : ['linux-6.1', 'linux-6.12']
  foreach group, thorough : {'Recipes': '0', 'Servers': '1', 'Java': '1', 'Databases': '1'}
    test('_'.join(['recipes_loggers', group, suite]), python, args: ['-B', files('../compat/recipes.py'), clogd, group],
      env: {'CLOG_THOROUGH': thorough}, depends: clog, suite: [suite, 'kernels', 'slow'], timeout: 600)
  endforeach
endforeach
test('kernels_listed', python, args: ['-B', files('listed.py'), listed], suite: 'style')
