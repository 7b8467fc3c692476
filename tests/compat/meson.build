# Programs that people have, at the mounts of a cluster, and the table of them in docs/reference/programs.md.
test('compat', python, args: ['-B', files('compat.py'), clogd], suite: ['compat', 'system', 'long'], priority: 1, depends: clog,
  timeout: 300)
test('compat_table', python, args: ['-B', files('table.py'), files('../../docs/reference/programs.md')], suite: 'compat')
test('resuming', python, args: ['-B', files('resuming.py'), clogd], suite: ['compat', 'system', 'long'], depends: clog, timeout: 300)
test('outage', python, args: ['-B', files('outage.py'), clogd], suite: ['compat', 'system', 'long'], depends: clog, timeout: 300)
test('daemons', python, args: ['-B', files('daemons.py'), clogd], suite: ['compat', 'system', 'long'], depends: clog, timeout: 300)
test('recipes_loggers', python, args: ['-B', files('recipes.py'), clogd], suite: ['compat', 'docs', 'system', 'long'], depends: clog,
  timeout: 300)
