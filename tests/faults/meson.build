# Members as processes with mounts, their machines and networks in namespaces, and all that goes wrong there; and the
# checker of what became of it.
dump_log = executable('dump_log', 'dump_log.c', include_directories: root, implicit_include_directories: false,
  dependencies: [cluster_dep, log_dep, error_dep])
test('check', python, args: ['-B', files('test_check.py')], suite: 'faults')
test('kafka_check', python, args: ['-B', files('test_kafka_check.py')], suite: 'faults')
test('delivery_check', python, args: ['-B', files('test_delivery_check.py')], suite: 'faults')
test('keys_check', python, args: ['-B', files('test_keys_check.py')], suite: 'faults')
faults_run = ['-B', files('run.py'), meson.project_build_root(), '--trim']
test('faults', python, args: [faults_run, '--faults', 'outrun,kill_leader,divide,cut_all_power'], suite: ['faults', 'long'],
  priority: 2, timeout: 400, depends: [clogd, clog, dump_log])
test('faults_all', python, args: [faults_run, '--kafka'], suite: ['faults', 'slow'], priority: 2, timeout: 800,
  depends: [clogd, clog, dump_log])
