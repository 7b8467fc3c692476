test('json_out', executable('json_out_test', 'json_out_test.c',
  dependencies: [json_out_dep, test_disk_dep, test_allocation_dep, jansson_dep, dependency('cmocka')]), suite: 'json_out')
