# The room's tests. CLOG_SEED has the dice of the seeded ones thrown again, CLOG_SOAK=1 makes them long.
cmocka_dep = dependency('cmocka')
test_log_lib = static_library('test_log',
  'fixture/checksum.c', 'fixture/crash.c', 'fixture/damage.c', 'fixture/folder.c', 'fixture/follower.c', 'fixture/mender.c', 'fixture/model.c', 'fixture/model_check.c',
  'fixture/many.c', 'fixture/many_check.c', 'fixture/opening.c', 'fixture/outcomes.c', 'fixture/parts.c', 'fixture/reader.c', 'fixture/scene.c', 'fixture/script.c', 'fixture/stage.c', 'fixture/subject.c',
  dependencies: [test_disk_dep, log_dep, cmocka_dep])
test_log_dep = declare_dependency(link_with: test_log_lib, dependencies: [test_disk_dep, log_dep, cmocka_dep])

foreach place : ['append', 'cell', 'crash', 'crc', 'repair/damage', 'repair/end', 'repair/expect', 'disk', 'failed_sync', 'fault', 'repair/flip', 'frame', 'full', 'frame_session', 'install',
                'install_crash', 'jobs', 'join', 'near', 'repair/tear', 'repair/mend', 'repair/mend_crash', 'open', 'repair/open_damage', 'query', 'random', 'range',
                'read', 'repair/read_damage', 'read_wait', 'reserve', 'repair/salvage', 'repair/scrub', 'state', 'stream', 'trim', 'trim_fault',
                'truncate', 'truncate_crash', 'truncate_fault', 'repair/verify', 'repair/verify_fault', 'archive', 'compress', 'pool/evicted', 'pool/evicted_pack', 'gather', 'headroom', 'lazy', 'views', 'repair/views_damage']
  name = paths.name(place)
  test('log_' + name, executable('log_' + name + '_test', place + '_test.c', dependencies: test_log_dep),
    suite: ['log'] + (name in ['crash', 'flip', 'install_crash', 'lazy'] ? ['exhaustive', 'slow'] : []) +
      (name == 'views_damage' ? ['exhaustive'] : []),
    timeout: 600, priority: name == 'crash' ? 1 : 0) # the longest, so it begins early
endforeach
foreach name : ['allocation', 'scarce', 'views_fault']
  test('log_' + name, executable('log_' + name + '_test', name + '_test.c',
    dependencies: [test_log_dep, test_allocation_dep]), suite: 'log', timeout: 600)
endforeach
test('log_memory', executable('log_memory_test', 'pool/memory_test.c', dependencies: test_log_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=free']),
  suite: 'log', timeout: 600)

# Every call of the operating system that the disk makes goes through the test, under the names that the C library has for
# 64-bit offsets.
wrapped = []
foreach call : ['preadv64v2', 'pread64', 'pwrite64', 'fdatasync', 'fsync', 'fstat64', 'readdir64', 'flock']
  wrapped += '-Wl,--wrap=' + call
endforeach
test('log_disk_calls', executable('log_disk_calls_test', 'disk_calls_test.c', dependencies: test_log_dep,
  link_args: wrapped), suite: 'log')

# The example of the log library, and that it does what it shows.
log_example = executable('log_example', 'example.c', include_directories: root, dependencies: [log_dep, error_dep])
test('log_example', find_program('/bin/sh'), suite: 'log', args: ['-c',
  'd=$(mktemp -d) && trap "rm -rf $d" EXIT && "$0" $d/log && test "$("$0" $d/log | tail -n 1)" = "3: world"',
  log_example])
