# The manual: its commands are run, and its links and names compared with what there is.
python = find_program('/usr/bin/python3')
test('manual_names', python, suite: 'docs', depends: clog, timeout: 120, args: ['-B', files('test_names.py'), clogd])
test('manual_blocks', python, suite: 'docs', args: ['-B', files('test_blocks.py')])
test('manual_tables', python, suite: 'docs', timeout: 120, args: ['-B', files('test_tables.py')])
test('manual_limits', python, suite: 'docs', timeout: 120, args: ['-B', files('test_limits.py')])
test('manual_routes', python, suite: ['docs', 'http'], timeout: 120, args: ['-B', files('test_routes.py'), cc.cmd_array()])
test('manual_commands', python, suite: ['docs', 'system'], depends: clog, timeout: 400,
  args: ['-B', files('test_commands.py'), clogd])
foreach name : [
  'access',
  'backup',
  'from_kafka',
  'guide',
  'kafka_restore',
  'operate',
  'readers',
  'reference',
  's3',
  'start',
  'tracing',
  'trouble',
  'workers',
]
  test('recipes_' + name, python, suite: ['docs', 'system', name in ['operate', 's3'] ? 'slow' : 'long'], depends: clog,
    timeout: 600, priority: name == 'operate' ? 1 : 0, args: ['-B', files('recipes_' + name + '.py'), clogd])
endforeach
