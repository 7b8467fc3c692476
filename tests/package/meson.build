# The Debian package, built anew: it takes a minute of a processor, so it begins early.
test('package', find_program('/usr/bin/python3'), args: ['-B', files('package.py'), meson.project_version()],
  suite: ['package', 'slow'], timeout: 1800, priority: 1)
# The tarball of this build. python3 tests/package/tarball.py --arch arm64 builds and tests another processor's.
test('tarball', find_program('/usr/bin/python3'), args: ['-B', files('tarball.py'), '--build', meson.project_build_root()],
  suite: ['package', 'slow'], timeout: 300, depends: [clogd, clog, libclog])
test('dev_run', find_program('/usr/bin/python3'), args: ['-B', files('dev_run.py'), clogd], suite: ['package', 'long'],
  depends: clog, timeout: 120)
# It builds anew, too.
test('from_source', find_program('/usr/bin/python3'), args: ['-B', files('from_source.py')], suite: ['package', 'slow'],
  timeout: 1800, priority: 1)
test('version', find_program('/usr/bin/python3'), args: ['-B', files('version.py'), meson.project_version(), clogd],
  suite: 'package', depends: clog, timeout: 120)
foreach name : ['gate', 'other_systems', 'release_check']
  test(name, find_program('/usr/bin/python3'), args: ['-B', files(name + '.py')], timeout: 120,
    suite: ['package', name == 'release_check' ? 'slow' : 'long'])
endforeach
