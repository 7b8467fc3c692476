# The tests of the cluster room: members on a disk in memory and a host in the test's hands; and on a libuv loop.
cmocka_dep = dependency('cmocka')
cluster_host_lib = static_library('cluster_host', 'crashes.c', 'host.c', 'ledger.c', 'member.c',
  include_directories: root, dependencies: [cluster_dep, log_dep, service_dep, observe_dep, test_disk_dep, cmocka_dep])
cluster_host_dep = declare_dependency(link_with: cluster_host_lib,
  dependencies: [cluster_dep, log_dep, service_dep, observe_dep, test_disk_dep, cmocka_dep])

foreach name : ['configuration', 'identity', 'wire', 'append', 'queue', 'failure', 'reads', 'ranges', 'open', 'open_crash', 'random', 'clock']
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', include_directories: root,
    dependencies: cluster_host_dep), suite: 'cluster', timeout: 120)
endforeach

# Several members, with the links between them in the test's hands.
several_lib = static_library('several', 'several.c', 'several_ask.c', 'several_fixture.c', 'several_look.c', 'many.c', 'harm.c',
  include_directories: root, dependencies: cluster_host_dep)
foreach name, more : {'several_allocation': [test_allocation_dep], 'join': [], 'several_failure': [], 'awaited': [],
    'sender': [], 'deadline': [], 'commands': [], 'settings': [], 'under': [], 'malformed': [], 'limits': [], 'mend': [],
    'full': [], 'catchup': [], 'conditional': [], 'forward': [], 'roles': [],
    'clock_others': [],
    'validate': [], 'flow': [], 'transfer': [], 'presence': [],
    'probation': [], 'progress': [], 'birth': [],
    'recover': [],
    'bootstrap': [],
    'logs': [], 'damage': [], 'lost': [], 'reclaim': [], 'space': [], 'readers': [],
    'undecided': []}
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', '../log/folder.c', include_directories: root,
    link_with: several_lib, dependencies: [cluster_host_dep] + more), suite: 'cluster')
endforeach

# The core alone, with libraft's memory counted.
core_host_lib = static_library('core_host', 'core_host.c', include_directories: root,
  dependencies: [cluster_dep, log_dep, service_dep, cmocka_dep])
foreach name : ['core', 'core_order', 'shim', 'shim_core', 'core_start', 'core_receive', 'core_members', 'core_memory']
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', include_directories: root,
    link_with: core_host_lib, dependencies: [cluster_dep, log_dep, service_dep, cmocka_dep, test_allocation_dep]),
    suite: 'cluster')
endforeach

# The machine and its commands, without a member around them.
foreach name : ['age', 'pace', 'catalog', 'control', 'machine', 'machine_sessions', 'machine_code', 'machine_version', 'machine_random']
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', 'history.c', 'history_fixture.c',
    include_directories: root, dependencies: [cluster_dep, log_dep, service_dep, test_disk_dep, cmocka_dep,
    test_allocation_dep]), suite: 'cluster')
endforeach

# On real files, in a folder of their own.
foreach name, more : {'paths': [], 'allocation': [test_allocation_dep, uv_dep], 'loop': [uv_dep], 'heard': [uv_dep]}
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', '../log/folder.c',
    include_directories: root, dependencies: [cluster_host_dep] + more), suite: 'cluster')
endforeach

# Transports, over loopback.
transporting_lib = static_library('transporting', 'transporting.c', '../log/folder.c', include_directories: root,
  dependencies: [cluster_dep, tls_dep, observe_dep, error_dep, uv_dep, cmocka_dep])
foreach name : ['transport', 'transport_refuse', 'transport_twin']
  test('cluster_' + name, executable('cluster_test_' + name, 'test_' + name + '.c', include_directories: root,
    link_with: [transporting_lib, resolving_lib], dependencies: [cluster_dep, tls_dep, error_dep, uv_dep, cmocka_dep]),
    suite: 'cluster', timeout: 120)
endforeach
