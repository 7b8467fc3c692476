# Disks for tests: one in memory that crashes, one that fails; memory that runs out; seeded dice.
test_disk_lib = static_library('test_disk',
  'dice.c', 'faulty.c', 'memory.c', 'memory_crash.c', 'memory_file.c', 'memory_folder.c', 'memory_meddle.c',
  'memory_names.c', 'memory_times.c',
  include_directories: root, dependencies: [dependency('threads')])
test_disk_dep = declare_dependency(link_with: test_disk_lib, dependencies: [log_dep, dependency('threads')])

test_allocation_dep = declare_dependency(sources: files('allocation.c'),
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=strdup'])

test('memory_disk', executable('memory_disk_test', 'memory_test.c',
  dependencies: [test_disk_dep, dependency('cmocka')]), suite: 'disk')
test('faulty_disk', executable('faulty_disk_test', 'faulty_test.c',
  dependencies: [test_disk_dep, dependency('cmocka')]), suite: 'disk')
test('memory_times', executable('memory_times_test', 'memory_times_test.c',
  dependencies: [test_disk_dep, dependency('cmocka')]), suite: 'disk')
