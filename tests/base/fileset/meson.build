test('fileset', executable('fileset_test', 'fileset_test.c', '../../log/fixture/folder.c',
  dependencies: [fileset_dep, dependency('cmocka')]), suite: 'fileset')
