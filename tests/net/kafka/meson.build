test('kafka_group', executable('kafka_group_test', 'group_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [kafka_dep, test_disk_dep, dependency('cmocka')]), suite: 'kafka')
kafka_group_moves = executable('kafka_group_moves_test', 'group_moves_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [kafka_dep, test_disk_dep, dependency('cmocka')])
test('kafka_group_moves', kafka_group_moves, suite: 'kafka')
test('kafka_rewind', executable('kafka_rewind_test', 'rewind_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [kafka_dep, dependency('cmocka')]), suite: 'kafka')
kafka_tables = executable('tables', 'tables.c', include_directories: root, implicit_include_directories: false,
  dependencies: kafka_dep)
foreach name : ['batch', 'cleanup', 'group_limits']
  test('kafka_' + name, executable('kafka_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, dependencies: [kafka_dep, dependency('cmocka')]), suite: 'kafka')
endforeach
