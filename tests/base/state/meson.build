test('state', executable('state_test', 'state_test.c', include_directories: root, dependencies: dependency('cmocka')),
  suite: 'cluster')
