cmd_test_lib = static_library('cmd_test', 'reading.c', include_directories: root,
  dependencies: [options_dep, dependency('cmocka')])

foreach place : ['options/config', 'daemon/cgroup', 'daemon/folders', 'options/options', 'options/options_file', 'options/owner']
  name = paths.name(place)
  test(name, executable(name + '_test', place + '_test.c', include_directories: root, link_with: cmd_test_lib,
    dependencies: [options_dep, test_allocation_dep, dependency('cmocka')]), suite: 'cmd')
endforeach

test('access_rules', executable('access_test', 'daemon/access_test.c', '../base/auth/issuer.c', '../log/fixture/folder.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [access_dep, test_allocation_dep, dependency('libcrypto'), dependency('cmocka')]), suite: 'cmd')

# The program itself, with real mounts.
foreach name : ['clogd', 'ends', 'verify']
  test(name, find_program('/usr/bin/python3'), args: ['-B', files('test_' + name + '.py'), clogd],
    suite: ['cmd', 'system'] + (name == 'verify' ? ['slow'] : []), timeout: 180, depends: clog)
endforeach
test('ends_under_nohup', find_program('nohup'), args: ['/usr/bin/python3', '-B', files('test_ends.py'), clogd, '-k', 'signal'],
  suite: ['cmd', 'system', 'long', 'variants'], timeout: 180, depends: clog)

test('clog', find_program('/usr/bin/python3'), args: ['-B', files('test_clog.py'), clogd], suite: ['cmd', 'system'],
  timeout: 180, depends: clog)
test('clog_cert', find_program('/usr/bin/python3'), args: ['-B', files('test_cert.py'), clogd], suite: 'cmd', timeout: 180,
  depends: clog)

test('backup_files', executable('backup_test', 'backup/backup_test.c', '../log/fixture/folder.c', include_directories: root,
  dependencies: [backup_dep, isal_dep, dependency('cmocka')]), suite: ['cmd', 'exhaustive', 'slow'], timeout: 300, priority: 1)
test('backup_block', executable('backup_block_test', 'backup/backup_block_test.c', '../log/fixture/folder.c',
  include_directories: root, dependencies: [backup_dep, test_disk_dep, dependency('cmocka')]), suite: 'cmd')
test('backup_slips', executable('backup_slips_test', 'backup/backup_slips_test.c', '../log/fixture/folder.c',
  include_directories: root, dependencies: [backup_dep, isal_dep, dependency('cmocka')]), suite: 'cmd')

# The commands of clog, with a log in memory in the place of the servers.
foreach place : ['commands/histogram', 'consume/reason', 'search/sorter', 'tool/numbers', 'tool/target', 'tool/typos']
  name = paths.name(place)
  test(name, executable(name + '_test', place + '_test.c', include_directories: root,
    dependencies: [clog_commands_dep, client_dep, dependency('cmocka')]), suite: 'cmd')
endforeach
foreach name : ['history_file', 'life', 'rclone_error']
  test(name, executable(name + '_test', 'history' / name + '_test.c', '../log/fixture/folder.c', include_directories: root,
    dependencies: [clog_commands_dep, dependency('cmocka')]), suite: 'cmd')
endforeach
foreach place : ['commands/append', 'commands/reading', 'commands/settings', 'commands/bench']
  name = paths.name(place)
  test('clog_' + name, executable('clog_' + name + '_test', paths.parent(place) / 'clog_' + name + '_test.c', 'fake_client.c', 'running.c',
    include_directories: root, dependencies: [clog_commands_dep, dependency('cmocka')]), suite: 'cmd')
endforeach

test('redact', executable('redact_test', 'report/redact_test.c', '../../cmd/report/redact.c', include_directories: root,
  dependencies: dependency('cmocka')), suite: 'cmd')

# Another function stands for the one that asks whether systemd has started the process.
test('handover_bus', executable('handover_test', 'lifecycle/handover_test.c',
  include_directories: root, link_args: '-Wl,--wrap=sd_pid_get_unit',
  dependencies: [lifecycle_dep, dependency('cmocka')]),
  suite: 'cmd')
