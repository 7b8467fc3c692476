test('pool', executable('pool_test', 'pool_test.c', dependencies: [pool_dep, dependency('cmocka')]), suite: 'pool')
