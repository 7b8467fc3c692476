test('event', executable('event_test', 'event_test.c', include_directories: root,
  dependencies: [observe_dep, dependency('cmocka'), dependency('threads')]), suite: 'observe')
test('metrics', executable('metrics_test', 'metrics_test.c', include_directories: root,
  dependencies: [observe_dep, test_allocation_dep, dependency('cmocka')]),
  suite: ['observe', 'linux-6.1']) # before 6.2 descriptors are counted in another way
test('denied', executable('denied_test', 'denied_test.c', include_directories: root,
  link_args: '-Wl,--wrap=clock_gettime', dependencies: [observe_dep, dependency('cmocka')]), suite: 'observe')
test('event_limit', executable('limit_test', 'limit_test.c', include_directories: root,
  dependencies: dependency('cmocka')), suite: 'observe')
test('writer', executable('writer_test', 'writer_test.c', include_directories: root,
  dependencies: [observe_dep, dependency('cmocka')]), suite: 'observe')
test('certificate_ends', executable('certificate_test', 'certificate_test.c', include_directories: root,
  link_args: '-Wl,--wrap=time', dependencies: [observe_dep, dependency('cmocka')]), suite: 'observe')
test('stages', executable('stages_test', 'stages_test.c', include_directories: root,
  dependencies: [observe_dep, dependency('cmocka')]), suite: 'observe')
test('deploy', find_program('/usr/bin/python3'), suite: ['observe', 'long'], timeout: 120, args: ['-B', files('test_deploy.py')])
