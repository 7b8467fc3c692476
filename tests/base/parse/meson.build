test('parse', executable('parse_test', 'parse_test.c', include_directories: root,
  dependencies: dependency('cmocka')), suite: 'parse')
