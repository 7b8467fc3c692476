test('pool', executable('pool_test', 'pool_test.c', dependencies: [pool_dep, dependency('cmocka')]), suite: 'pool')
test('pool_ceiling', executable('ceiling_test', 'ceiling_test.c', dependencies: [pool_dep, dependency('cmocka')]), suite: 'pool')
