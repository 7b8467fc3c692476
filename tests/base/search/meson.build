test('search', executable('search_test', 'search_test.c', include_directories: root, dependencies: dependency('cmocka')),
  suite: 'search')
