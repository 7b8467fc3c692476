# The tests of the cluster room: members on a disk in memory and a host in the test's hands; and on a libuv loop.
cmocka_dep = dependency('cmocka')
cluster_host_lib = static_library('cluster_host', 'crashes.c', 'host.c', 'ledger.c', 'member.c',
  include_directories: root, dependencies: [cluster_dep, log_dep, service_dep, observe_dep, test_disk_dep, cmocka_dep])
cluster_host_dep = declare_dependency(link_with: cluster_host_lib,
  dependencies: [cluster_dep, log_dep, service_dep, observe_dep, test_disk_dep, cmocka_dep])
cluster_tests = {} # those that may catch mutants (tests/mutants)

foreach place : ['machine/configuration', 'data/identity', 'data/first_level', 'transport/wire', 'append/append', 'append/queue', 'failure', 'logs/reads', 'logs/ranges', 'open', 'open_crash', 'random', 'core/clock']
  name = paths.name(place)
  program = executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', include_directories: root,
    dependencies: cluster_host_dep)
  cluster_tests += {name: program}
  test('cluster_' + name, program, timeout: 120,
    suite: ['cluster'] + {'open_crash': ['exhaustive', 'slow'], 'clock': ['long']}.get(name, []))
endforeach

# Several members, with the links between them in the test's hands.
several_lib = static_library('several', 'several.c', 'several_ask.c', 'several_fixture.c', 'several_look.c', 'many.c', 'harm.c', 'guesses/guess.c', 'queue/jobs.c',
  'keys/keyed.c', 'locks/locked.c',
  include_directories: root, dependencies: cluster_host_dep)
small_rounds_dep = declare_dependency(link_whole: static_library('small_rounds', '../../cluster/keys/newest.c',
  include_directories: root, c_args: '-DCLOG_SIMULATED'))
foreach place, more : {'several_allocation': [test_allocation_dep], 'members/join': [], 'several_failure': [], 'awaited': [],
    'peers/sender': [], 'append/deadline': [], 'commands/commands': [], 'machine/settings': [], 'append/under': [], 'peers/malformed': [], 'limits': [], 'pools': [], 'peers/mend': [],
    'peers/lost_terms': [],
    'storage/full': [], 'peers/catchup': [], 'append/conditional': [], 'append/forward': [], 'append/produce': [], 'members/roles': [],
    'core/clock_others': [], 'core/early': [], 'append/due': [], 'append/evicted': [], 'append/ids': [], 'append/receipts': [], 'append/stale': [],
    'peers/validate': [], 'peers/flow': [], 'peers/slow_link': [], 'peers/refresh': [], 'members/transfer': [], 'members/presence': [],
    'members/probation': [], 'members/progress': [], 'data/birth': [],
    'data/recover': [],
    'members/bootstrap': [], 'members/broker': [], 'members/stray': [],
    'logs/logs': [], 'damage': [], 'guesses/guesses': [], 'guesses/guessed_members': [],
    'unreadable': [], 'lost': [], 'storage/reclaim': [], 'storage/space': [], 'storage/drain': [], 'readers/readers': [],
    'commands/survey': [], 'readers/stranded': [], 'readers/resume': [], 'logs/parts': [], 'keys/configs': [],
    'keys/room': [], 'keys/costs': [], 'keys/letters': [], 'keys/newest': [], 'keys/rounds': [small_rounds_dep],
    'keys/leftover': [small_rounds_dep],
    'commands/change': [], 'logs/rosters': [], 'logs/undecided': [], 'logs/attributes': [], 'queue/takes': [], 'queue/attempts': [], 'queue/reclaims': [],
    'queue/retries': [], 'queue/agenda': [], 'queue/times': [], 'queue/timetable': [],
    'queue/stoppage': [], 'queue/deferred': [], 'queue/outages': [], 'session/session': [],
    'readers/redrive': [], 'queue/updates': [], 'keys/table': [], 'keys/values': [], 'keys/passes': [],
    'keys/races': [], 'keys/turns': [], 'commands/effect': [], 'locks/locks': [], 'locks/lock_leases': [],
    'locks/lock_fence': [], 'locks/lock_break': [], 'readers/places': [], 'durability': [], 'outage': []}
  name = paths.name(place)
  program = executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', '../log/fixture/folder.c',
    include_directories: root, link_with: several_lib, dependencies: [cluster_host_dep] + more)
  cluster_tests += more.length() == 0 ? {name: program} : {}
  if name == 'values'
    test('cluster_values_limits', program, args: 'limits', suite: ['cluster', 'exhaustive', 'slow'], timeout: 120)
  endif
  test('cluster_' + name, program,
    suite: ['cluster'] + (name in ['damage', 'space', 'several_allocation'] ? ['exhaustive', 'slow'] : []) +
      (name in ['unreadable', 'drain'] ? ['long', 'exhaustive'] : []),
    timeout: 120)
endforeach

# For the simulator: with small limits, mutants, and shims that can be turned off. It finds callers by their names on the stack:
# hence no tail calls. Where the processor can fuse a multiplication and an addition, compilers would round differently.
simulated = ['-DCLOG_MUTANTS', '-DCLOG_SIMULATED']
cluster_switches = files('switches.c')
cluster_mutants_lib = static_library('cluster_mutants', cluster_sources, cluster_switches, include_directories: root,
  implicit_include_directories: false, c_args: [simulated, '-fno-optimize-sibling-calls', '-ffp-contract=off'],
  dependencies: cluster_needs)

# The core alone, with libraft's memory counted.
core_host_lib = static_library('core_host', 'raft/core_host.c', include_directories: root, c_args: simulated,
  dependencies: [raft_dep, log_dep, service_dep, cmocka_dep])
foreach place : ['raft/core', 'raft/core_order', 'raft/shim', 'raft/shim_core', 'raft/core_start', 'raft/core_receive', 'raft/core_members', 'raft/core_memory']
  name = paths.name(place)
  test('cluster_' + name, executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', include_directories: root,
    link_with: [core_host_lib, cluster_mutants_lib], c_args: simulated,
    dependencies: [raft_dep, log_dep, service_dep, cmocka_dep, test_allocation_dep]),
    suite: ['cluster', 'core'])
endforeach

# The machine and its commands, without a member around them.
foreach place : ['core/age', 'peers/pace', 'machine/catalog', 'machine/control', 'machine/machine', 'machine/machine_sessions', 'machine/machine_code', 'machine/machine_version', 'machine/machine_random', 'machine/producers',
    'machine/dedup', 'machine/run_lengths']
  name = paths.name(place)
  test('cluster_' + name, executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', 'machine/history.c', 'machine/history_fixture.c',
    include_directories: root, dependencies: [cluster_dep, log_dep, service_dep, test_disk_dep, cmocka_dep,
    test_allocation_dep]), suite: 'cluster')
endforeach

foreach name : ['agendas', 'marks']
  test('cluster_' + name, executable('cluster_test_' + name, 'machine/test_' + name + '.c', 'machine/tables.c',
    include_directories: root, dependencies: [cluster_dep, test_disk_dep, cmocka_dep, test_allocation_dep]),
    suite: 'cluster')
endforeach

# On real files, in a folder of their own.
foreach place, more : {'paths': [], 'allocation': [test_allocation_dep, uv_dep], 'loop': [uv_dep], 'data/heard': [uv_dep]}
  name = paths.name(place)
  test('cluster_' + name, executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', '../log/fixture/folder.c',
    include_directories: root, dependencies: [cluster_host_dep] + more), suite: 'cluster')
endforeach

# Transports, over loopback.
transporting_lib = static_library('transporting', 'transport/transporting.c', '../log/fixture/folder.c', include_directories: root,
  dependencies: [cluster_dep, tls_dep, observe_dep, error_dep, uv_dep, cmocka_dep])
foreach place : ['transport/transport', 'transport/transport_refuse', 'transport/transport_twin']
  name = paths.name(place)
  test('cluster_' + name, executable('cluster_test_' + name, paths.parent(place) / 'test_' + name + '.c', include_directories: root,
    link_with: [transporting_lib, resolving_lib], dependencies: [cluster_dep, tls_dep, error_dep, uv_dep, cmocka_dep]),
    suite: 'cluster', timeout: 120)
endforeach
