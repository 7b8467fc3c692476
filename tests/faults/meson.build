# Members as processes with mounts, their machines and networks in namespaces, and all that goes wrong there; and the
# checker of what became of it.
dump_log = executable('dump_log', 'dump_log.c', include_directories: root, implicit_include_directories: false,
  dependencies: [cluster_dep, log_dep, error_dep])
test('check', python, args: ['-B', files('test_check.py')], suite: 'faults')
test('kafka_check', python, args: ['-B', files('test_kafka_check.py')], suite: 'faults')
test('delivery_check', python, args: ['-B', files('test_delivery_check.py')], suite: 'faults')
test('keys_check', python, args: ['-B', files('test_keys_check.py')], suite: 'faults')
test('buffered_check', python, args: ['-B', files('test_buffered_check.py')], suite: 'faults')
test('spool_check', python, args: ['-B', files('test_spool_check.py')], suite: 'faults')
test('ids_check', python, args: ['-B', files('test_ids_check.py')], suite: 'faults')
test('mixed_check', python, args: ['-B', files('test_mixed_check.py')], suite: 'faults')
faults_run = ['-B', files('run.py'), meson.project_build_root(), '--trim']
# Alone, since its clients keep two processors busy. The kernel shares those equally among the tests that run, whatever
# their number of processes. With such a share a restart of all members can take longer than an id is remembered.
test('faults', python, args: [faults_run, '--faults', 'kill_leader,divide,cut_all_power'], suite: ['faults', 'long'],
  priority: 3, is_parallel: false, timeout: 400, depends: [clogd, clog, dump_log])
test('faults_all', python, args: [faults_run, '--kafka'], suite: ['faults', 'slow'], priority: 2, timeout: 1200,
  depends: [clogd, clog, dump_log])
mixed_run = ['-B', files('mixed.py'), meson.project_build_root()]
test('faults_mixed', python, args: [mixed_run, '--faults', 'kill_leader',
    '--only', 'compact,dead_letter,redrive,passes,log_backup,recreate',
    '--only', 'compact,age,whole_parts,keep,passes,shipper,partitions,compact_off',
    '--only', 'bytes,in_flight,retry,pause,group,backup,long_lines,due,release,wake'],
  suite: ['faults', 'long'], priority: 2, timeout: 400, depends: [clogd, clog])
test('faults_pairs', python, args: [mixed_run, '--pairs', '--shrink'], suite: ['faults', 'slow'], priority: 2,
  timeout: 1800, depends: [clogd, clog])
test('counter_check', python, args: ['-B', files('test_counter_check.py')], suite: 'faults')
counter_run = ['-B', files('counter.py'), meson.project_build_root()]
test('faults_counter', python,
  args: [counter_run, '--faults', 'kill_leader,kill_holder,transfer_holder,hand_over_holder,delay_holder'],
  suite: ['faults', 'long'], priority: 2, timeout: 400, depends: [clogd, clog])
test('faults_counter_all', python, args: [counter_run, '--elsewhere'], suite: ['faults', 'slow'], priority: 2,
  timeout: 1200, depends: [clogd, clog])
test('locked_check', python, args: ['-B', files('test_locked_check.py')], suite: 'faults')
locked_run = ['-B', files('locked.py'), meson.project_build_root()]
test('faults_locked', python, args: [locked_run, '--faults', 'kill_leader,isolate_holder'],
  suite: ['faults', 'long'], priority: 2, timeout: 400, depends: [clogd, clog])
test('faults_locked_all', python, args: locked_run, suite: ['faults', 'slow'], priority: 2, timeout: 1200,
  depends: [clogd, clog])
test('jobs_check', python, args: ['-B', files('test_jobs_check.py')], suite: 'faults')
jobs_run = ['-B', files('jobs.py'), meson.project_build_root()]
test('faults_jobs', python, args: [jobs_run, '--jobs', '3000', '--spread', '18', '--faults', 'kill_leader,cut_all_power'],
  suite: ['faults', 'long'], priority: 2, timeout: 400, depends: [clogd, clog])
test('faults_jobs_all', python, args: jobs_run, suite: ['faults', 'slow'], priority: 2, timeout: 1800, depends: [clogd, clog])
test('damage_check', python, args: ['-B', files('test_damage_check.py')], suite: 'faults')
damage_run = ['-B', files('damage.py'), meson.project_build_root()]
test('faults_damage', python, args: [damage_run,
    '--only', 'append:store:last.body:bit:*', '--only', 'append:store:last@*', '--only', 'idle:store:record+mark:*',
    '--only', 'growth_left_behind:store:changes:bit:*', '--only', 'growth_left_behind:store:change1*:zeros:*',
    '--only', 'long_term:store:term*:zeros:good_briefly'],
  suite: ['faults', 'long'], priority: 2, timeout: 600, depends: [clogd, clog])
test('faults_damage_all', python, args: damage_run, suite: ['faults', 'slow'], priority: 2, timeout: 3600,
  depends: [clogd, clog])
blackout_run = ['-B', files('blackout.py'), meson.project_build_root()]
test('faults_blackout', python, args: [blackout_run, '--rounds', '2'], suite: ['faults', 'long'], priority: 2,
  timeout: 600, depends: [clogd, clog])
test('faults_blackout_all', python, args: blackout_run, suite: ['faults', 'slow'], priority: 2, timeout: 1800,
  depends: [clogd, clog])
