test('kafka_group', executable('kafka_group_test', 'group_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [kafka_dep, test_disk_dep, dependency('cmocka')]), suite: 'kafka')
test('kafka_rewind', executable('kafka_rewind_test', 'rewind_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [kafka_dep, dependency('cmocka')]), suite: 'kafka')
