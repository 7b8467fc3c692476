test('errand', executable('errand_test', 'errand_test.c', dependencies: [errand_dep, dependency('cmocka')]), suite: 'errand')
