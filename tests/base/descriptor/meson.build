test('descriptor', executable('descriptor_test', 'descriptor_test.c', include_directories: root,
  dependencies: dependency('cmocka')), suite: 'descriptor')
