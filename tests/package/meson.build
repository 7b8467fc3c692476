# The Debian package, built anew: it takes a minute of a processor, so it begins early.
test('package', find_program('/usr/bin/python3'), args: ['-B', files('package.py'), meson.project_version()],
  suite: ['package', 'slow'], timeout: 600, priority: 1)
