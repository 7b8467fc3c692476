# The calls, with a log in memory in the place of the servers.
test('lib', executable('lib_test', 'lib_test.c', '../../cmd/fake_client.c', '../../../client/lib/lib.c',
  '../../../client/lib/records.c', include_directories: root, dependencies: [service_dep, error_dep, uv_dep, dependency('cmocka')]), suite: 'lib')

# The library as it is installed: what it shows, and the example built by its header and pkg-config, at a real member. What has
# a sanitizer in it wants that of the program, too.
if get_option('b_sanitize') == 'none'
  test('library', find_program('/usr/bin/python3'), suite: ['lib', 'system'], timeout: 120, depends: [clog, libclog],
    args: ['-B', files('test_library.py'), clogd, meson.project_build_root(), meson.project_source_root(), cc.cmd_array()])
endif
