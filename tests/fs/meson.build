fs_test_deps = [fs_dep, fuse_dep, dependency('libuv'), dependency('cmocka'), dependency('threads')]

# Each mounts for itself over a service in memory (mounted.h, fake_service.h), but for those that need none.
fs_test_lib = static_library('fs_test', 'dead_mount.c', 'fake_service.c', 'mounted.c', include_directories: root,
  dependencies: fs_test_deps)

# In the test of access, another policy stands for the one of auth/. The others move the clock.
fs_test_clock = ['-Wl,--wrap=uv_now,--wrap=uv_timer_init,--wrap=uv_timer_start']
fs_test_link_args = {'access': ['-Wl,--wrap=auth_authorize,--wrap=auth_authorize_some'], 'acl': ['-Wl,--wrap=uv_now'], 'timer': fs_test_clock,
  'wait': fs_test_clock}

foreach place : ['access', 'caveats', 'listing', 'logs', 'node', 'operations', 'programs', 'refusals', 'reply', 'submit', 'tree',
    'buffered/line_queue', 'buffered/sender', 'spool/round', 'spool/sorted',
    'caller/guess', 'core/timer', 'core/wait', 'files/acl', 'files/admin', 'files/append', 'files/claim', 'files/follow', 'files/lines', 'files/line_ends', 'files/records', 'files/retention',
    'files/stream', 'files/text', 'mount/folder', 'mount/keep', 'mount/mounts', 'mount/session']
  name = paths.name(place)
  program = executable('test_fs_' + name, paths.parent(place) / 'test_' + name + '.c', include_directories: root,
    link_with: fs_test_lib, link_args: fs_test_link_args.get(name, []), dependencies: fs_test_deps)
  test(name, program, suite: 'fs', timeout: 60)
  if name in ['access', 'admin', 'append', 'claim', 'follow', 'lines', 'records', 'sender', 'stream', 'text']
    test(name + '_other_log', program, env: {'CLOG_TEST_LOG': 'orders'}, suite: 'fs', timeout: 60)
  endif
endforeach
