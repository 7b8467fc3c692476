test('hash', executable('hash_test', 'hash_test.c', dependencies: [hash_dep, dependency('cmocka')]), suite: 'hash')
