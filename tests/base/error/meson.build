test('refusal', executable('refusal_test', 'refusal_test.c', include_directories: root,
  dependencies: [error_dep, dependency('cmocka')]), suite: 'service')
