test('buffer', executable('buffer_test', 'buffer_test.c', include_directories: root,
  dependencies: [test_allocation_dep, dependency('cmocka')]), suite: 'buffer')
