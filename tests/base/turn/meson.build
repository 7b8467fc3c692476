test('turn', executable('turn_test', 'turn_test.c', dependencies: [turn_dep, observe_dep, dependency('cmocka')]), suite: 'turn')
