# Real members, mounts and programs. They run side by side: each has folders and a network of its own (lib/member.py). A test that
# hangs is ended by its own watchdog, which comes before these timeouts and cleans up.
python = find_program('/usr/bin/python3')
page_size = shared_module('page_size', 'mount/page_size.c', override_options: ['b_sanitize=none', 'b_coverage=false'])
# The scripts of each folder, with their timeouts in seconds.
folders = {
  'access': {
    'access': 120,
    'access_commands': 120,
    'access_table': 120,
    'certificates': 120,
    'grpc_tokens': 120,
    'http_tokens': 240,
    'permissions': 120,
    'plaintext': 120,
    'replacing': 120,
    'renewed': 240,
    'revoked': 120,
    'web_tokens': 120,
    'withheld': 180,
  },
  'backup': {
    'backup': 180,
    'backup_gaps': 180,
    'backup_jobs': 180,
    'backup_kept': 180,
    'backup_logs': 180,
    'backup_retention': 180,
    'backup_rot': 240,
    'backup_settings': 120,
    'replaced': 120,
  },
  'cluster': {
    'cluster_admin': 180,
    'copied_disk': 120,
    'exactly_once': 120,
    'false_peers': 180,
    'host_names': 120,
    'hostile_peers': 180,
    'hung_disk': 120,
    'intermediate_ca': 120,
    'levels': 240,
    'moved': 120,
    'noticed': 180,
    'once': 240,
    'own_name': 120,
    'put_back': 120,
    'quorum': 120,
    'recovery': 120,
    'rolling': 180,
    'seen_elsewhere': 120,
    'slow_links': 180,
    'slow_restart': 180,
    'stray': 180,
    'trips': 600,
    'undecided': 120,
  },
  'commands': {
    'chains': 240,
    'client_attributes': 60,
    'client_failover': 180,
    'clog_bulk': 60,
    'clog_client': 180,
    'clog_logs': 120,
    'clog_report': 180,
    'clog_usage': 120,
    'clog_warnings': 120,
    'early_refusals': 120,
    'fleet': 300,
    'input': 120,
    'mistakes': 120,
    'local': 180,
    'refusal_names': 180,
    'refusals': 120,
    'searching': 240,
  },
  'daemon': {
    'fair_turns': 240,
    'hang_ups': 240,
    'large_requests': 120,
    'limits': 120,
    'listeners': 120,
    'loop_calls': 240,
    'loop_waits': 120,
    'member_pools': 180,
    'memory': 180,
    'memory_full': 240,
    'memory_small': 300,
    'memory_tables': 240,
    'server_mistakes': 120,
    'notify': 120,
    'plain_user': 120,
    'refused': 120,
    'reload': 120,
    'shared_network': 240,
  },
  'examples': {
    'examples': 360,
  },
  'grpc': {
    'grpc_alone': 120,
    'grpc_cluster': 120,
    'grpc_cpp': 180,
    'grpc_hostile': 120,
    'grpc_http2': 120,
    'grpc_js': 120,
    'grpc_logs': 120,
    'grpc_memory': 120,
    'grpc_tls': 120,
  },
  'history': {
    'history_diverged': 180,
    'history_reader': 180,
    'history_reading': 180,
    'history_saving': 180,
  },
  'http': {
    'browser': 120,
    'http_archive': 120,
    'http_batches': 120,
    'http_calls': 180,
    'http_cluster': 180,
    'http_curl': 120,
    'http_described': 120,
    'http_keys': 120,
    'http_logs': 120,
    'http_unfinished': 120,
    'http_websocket': 120,
    'proxies': 120,
  },
  'kafka': {
    'kafka_access': 120,
    'kafka_admin': 120,
    'kafka_clients': 180,
    'kafka_compact': 120,
    'kafka_failover': 300,
    'kafka_groups': 180,
    'kafka_rosters': 180,
    'kafka_settings': 180,
    'kafka_teams': 180,
    'kafka_times': 120,
    'kafka_tools': 180,
    'kafka_versions': 120,
    'kafka_wire': 180,
    'listings': 120,
    'topics': 180,
  },
  'keys': {
    'client_keys': 180,
    'erasing': 180,
    'http_compacted': 120,
    'key_freshness': 180,
    'key_outages': 180,
    'key_requests': 120,
    'key_safety': 120,
    'key_sizes': 120,
    'key_versions': 180,
    'keys_closes': 180,
    'mount_keys': 180,
    'random_keys': 360,
    'watched_keys': 180,
  },
  'locks': {
    'clog_mount_locks': 240,
    'grpc_locks': 120,
    'local_mounts': 120,
    'lock_reach': 120,
    'locked_commands': 300,
    'lost_locks': 120,
    'mount_locks': 240,
  },
  'monitoring': {
    'alerts': 180,
    'dashboard': 120,
    'dashboard_problems': 180,
    'dashboard_queues': 240,
    'dashboard_search': 300,
    'dashboard_views': 180,
    'dashboard_waiting': 120,
    'job_alerts': 120,
    'tracing': 120,
  },
  'mount': {
    'admin': 120,
    'buffered': 120,
    'buffered_outages': 180,
    'callers': 120,
    'first_use': 120,
    'following': 120,
    'handles': 120,
    'handover': 120,
    'handover_state': 120,
    'interrupts': 180,
    'large_pages': 120,
    'lines': 120,
    'long_lines': 120,
    'long_names': 120,
    'many_logs': 120,
    'many_writers': 120,
    'mount_busy': 120,
    'mount_mapped': 120,
    'mount_parts': 120,
    'mount_mistakes': 120,
    'mount_pools': 240,
    'mount_service': 120,
    'mount_warnings': 120,
    'mount_threads': 120,
    'odd_calls': 120,
    'odd_names': 120,
    'odd_reads': 120,
    'odd_writes': 120,
    'periods': 120,
    'random_calls': 240,
    'real_text': 120,
    'remote_streams': 120,
    'sending': 120,
    'several_mounts': 120,
    'shell_habits': 120,
    'splicing': 120,
    'stream_inode': 120,
    'unseen_callers': 180,
    'watched_logs': 120,
    'watchers': 180,
  },
  'packages': {
    'package_calls': 360,
    'package_installs': 240,
  },
  'queue': {
    'clog_exec': 120,
    'clog_queue': 240,
    'due_times': 120,
    'early_jobs': 120,
    'exec_input': 120,
    'exec_later': 120,
    'grpc_work': 120,
    'http_leases': 120,
    'job_input': 120,
    'job_reasons': 300,
    'jobs_network': 120,
    'jobs_outage': 300,
    'mount_jobs': 120,
    'mount_later': 120,
    'mount_pending': 180,
    'mount_queue': 180,
    'mount_settings': 120,
    'mount_workers': 180,
    'open_jobs': 120,
    'receipts': 120,
    'redrive': 120,
    'settings': 120,
    'waiting_network': 120,
  },
  'readers': {
    'clog_readers': 120,
    'grpc_readers': 120,
    'http_readers': 120,
    'kept_readers': 120,
    'mount_readers': 180,
    'reader_list': 60,
  },
  'spool': {
    'spool_files': 180,
    'spool_incident': 120,
    'spool_limits': 240,
    'spool_outages': 240,
    'spool_restarts': 240,
    'spool_send': 180,
    'spool_users': 120,
  },
  'storage': {
    'bad_sector': 60,
    'caps': 120,
    'compaction_disks': 180,
    'compression': 180,
    'excess': 180,
    'failed_sync': 120,
    'full_disk': 120,
    'kill_under_load': 180,
    'restart': 180,
    'sync_before_reply': 120,
  },
}
timeouts = {}
script_files = {}
foreach folder, scripts : folders
  timeouts += scripts
  foreach name : scripts.keys()
    script_files += {name: files(folder / name + '.py')}
  endforeach
endforeach
# dev/test quick runs the first list, and only dev/soak the second.
quick = ['first_use', 'lines', 'quorum', 'restart', 'full_disk', 'mount_workers', 'access', 'backup', 'clog_logs', 'grpc_logs',
  'http_curl', 'kafka_clients', 'random_calls', 'mount_mistakes']
slow = ['refusals', 'kafka_failover', 'dashboard', 'dashboard_queues', 'dashboard_views', 'dashboard_waiting',
  'dashboard_problems', 'dashboard_search',
  'hostile_peers', 'slow_links', 'memory_full', 'memory_tables', 'handover_state', 'backup_gaps', 'browser',
  'grpc_cpp', 'compaction_disks']
longest = ['kill_under_load', 'full_disk', 'compaction_disks', 'mount_locks', 'key_outages', 'dashboard', 'backup_gaps',
  'hostile_peers'] # they begin early
# These begin first, since later they would have to wait for all that run.
alone = ['trips', # each step waits until all its processes sleep, which takes long beside other tests
  'fleet', # its 2,000 writers have the lowest priority, and would time out while other tests take the processors
  'memory_full', 'memory_small'] # a member must serve 7,000 connections within the deadline of an append
# Keys, locks and jobs. clogd is the unit's user in these (lib/caller_setting.py), and root in the others.
callers = ['callers', 'mount_warnings', 'replacing', 'shell_habits', 'unseen_callers',
  'client_keys', 'http_keys', 'key_outages', 'key_requests', 'key_safety', 'key_versions', 'keys_closes', 'mount_keys', 'watched_keys',
  'key_freshness', 'key_sizes', 'random_keys',
  'clog_mount_locks', 'grpc_locks', 'lock_reach', 'lost_locks', 'mount_locks',
  'clog_exec', 'due_times', 'exec_input', 'exec_later', 'jobs_network', 'jobs_outage', 'mount_jobs', 'mount_later', 'mount_pending',
  'job_input', 'mount_queue', 'mount_readers', 'mount_settings', 'mount_workers', 'open_jobs', 'redrive', 'waiting_network']
foreach name, timeout_s : timeouts
  test(name, python, args: ['-B', script_files[name], clogd],
    depends: [clog, expired, client_drive, libclog, page_size, kafka_tables],
    suite: ['system'] + (name in quick ? [] : ['long']) + (name in slow ? ['slow'] : [])
      + (name in callers ? ['callers'] : []),
    timeout: 2 * timeout_s, priority: name in alone ? 3 : (name in longest).to_int(), is_parallel: name not in alone)
endforeach
foreach name : ['first_use', 'mount_parts', 'odd_calls', 'undecided']
  test(name + '_other_log', python, args: ['-B', script_files[name], clogd], env: {'CLOG_TEST_LOG': 'orders'},
    suite: ['system', 'variants', 'slow'], depends: clog, timeout: 2 * timeouts[name])
endforeach
# What runs in a further setting: of each script these tests, or all.
settings = {
  # Root sees its callers' descriptors and exit statuses.
  'root': {
    'callers': ['Guards'],
    'keys_closes': [],
    'mount_jobs': ['Words', 'Waiting'],
    'mount_keys': ['-k', 'all_uses_and_the_events', '-k', 'leaves_the_file_its_writers'],
    'mount_queue': ['Take'],
    'mount_settings': ['AtAMember', 'Continuing'],
    'random_keys': [],
    'replacing': [],
    'shell_habits': [],
  },
  'unseen': {
    'spool_users': ['Mappings'],
    'callers': ['Guards'],
    'clog_mount_locks': ['-k', 'are_listed', '-k', 'created_once', '-k', 'a_counter'],
    'key_freshness': ['Opens'],
    'key_sizes': [],
    'key_versions': ['-k', 'three_versions', '-k', 'exact_versions', '-k', 'inode_number', '-k', 'a_bind_mount'],
    'keys_closes': [],
    'mount_jobs': [],
    'mount_keys': ['-k', 'all_uses', '-k', 'killed_writer', '-k', 'rights', '-k', 'outlast_a_hand_over'],
    'mount_locks': ['AtAMember', 'InACluster.test_a_counter_loses_no_increment'],
    'mount_pending': [],
    'mount_queue': ['Take', 'Pending', 'Delivery'],
    'mount_settings': ['AtAMember', 'Continuing'],
    'replacing': ['-k', 'programs_replace', '-k', 'that_fails', '-k', 'is_refused', '-k', 'nobody_gets_in'],
    'shell_habits': [],
  },
  'renamed': {
    'callers': ['-k', 'test_mv'],
    'keys_closes': ['Removals', 'Rights', 'Editors'],
    'mount_jobs': ['-k', 'onlooker'],
    'mount_queue': ['Pending', 'Delivery'],
    'mount_readers': ['-k', 'test_bash', '-k', 'a_loop_that_is_killed'],
    'mount_settings': ['AtAMember.test_lines_apply_in_one_step'],
    'replacing': [],
    'shell_habits': [],
  },
  'unit': {
    'compression': ['-k', 'every_view'],
    'first_use': [],
    'handles': [],
    'interrupts': [],
    'mount_service': ['Service'],
    'permissions': [],
    'unseen_callers': ['RemoteOrder', 'Telling'],
    'watched_logs': ['AtAMember'],
    'watchers': ['Unprivileged', 'Restarts.test_watchers_outlast_kills'],
  },
}
# dev/test runs only these in their further settings.
always_varied = ['callers', 'first_use', 'keys_closes', 'permissions', 'shell_habits']
foreach setting, scripts : settings
  foreach name, tests : scripts
    test(name + '_' + (setting == 'unit' ? 'unit_user' : setting), python, args: ['-B', script_files[name], clogd, tests],
      env: {'CLOG_TEST_SETTING': setting},
      suite: ['system', 'variants', name in always_varied ? 'long' : 'slow'] + (name in callers ? ['callers'] : []),
      depends: clog, timeout: 2 * timeouts[name])
  endforeach
endforeach
# The faults wait for many leases to run out.
foreach name, tests : {'lock': 'WithoutFaults', 'lock_faults': 'Faults', 'lock_safer_forms': 'SaferForms'}
  test(name, python, args: ['-B', files('locks/lock.py'), clogd, tests], depends: clog,
    suite: ['system'] + (name == 'lock' ? ['long', 'callers'] : ['slow']), timeout: 900, priority: 1)
endforeach
foreach name, tests : {'append_wait': ['OneMember', 'FullDisk'], 'append_outage': ['ThreeMembers']}
  test(name, python, args: ['-B', files('commands/append_wait.py'), clogd, tests], depends: clog, suite: ['system', 'long'], timeout: 360)
endforeach
foreach name, tests : {'history_stores': ['WebDav', 'S3', 'Misbehaving', 'Amazon', 'Settings'],
  'history_faults': ['Faults', 'FaultsInS3'],
  'history_faults_folder': ['FaultsInAFolder', 'FaultsOfOneSaver']}
  test(name, python, args: ['-B', files('history/history_stores.py'), clogd, tests], depends: clog, suite: ['system', 'long'],
    timeout: 900, priority: 1)
endforeach
foreach name, tests : {'package_faults': 'MemberFaults', 'package_outages': 'Outages'}
  test(name, python, args: ['-B', files('packages/package_faults.py'), clogd, tests], depends: clog, suite: ['system', 'long'],
    timeout: 900, priority: 1)
endforeach
test('containers', python, args: ['-B', files('daemon/containers.py'), clogd], depends: clog, suite: ['system', 'long'], timeout: 240)
