# The simulator of whole clusters: dev/sim runs it for long, the tests a few seeds. Its members can be made mutants.
sim_needs = [raft_dep, uv_dep, log_dep, service_dep, observe_dep, test_disk_dep]
sim_lib = static_library('sim', 'check.c', 'check_answers.c', 'check_end.c', 'check_settings.c', 'client.c', 'client_under.c', 'faults.c', 'goals.c', 'host.c', 'hunt.c', 'life.c',
  'look.c', 'narrow.c', 'net.c', 'node.c', 'runner.c', 'schedule.c', 'schedule_alien.c', 'schedule_away.c', 'schedule_clock.c', 'schedule_copy.c', 'schedule_disk.c', 'settle.c', 'space.c', 'world.c',
  'check_logs.c', 'check_readers.c', 'queue/check_workers.c', 'check_producers.c', 'configs.c', 'coordinator.c', 'coordinator_rosters.c', 'holder.c', 'queue/jobs.c', 'queue/letters.c', 'producer.c',
  'queue/agenda.c', 'queue/shifts.c', 'queue/times.c', 'queue/waiting.c', 'queue/worker.c', 'schedule_logs.c', 'trial.c', 'trial_space.c', 'waits.c',
  'damage/aim.c', 'damage/check_memory.c', 'damage/relapse.c', 'damage/schedule_loss.c', 'damage/schedule_rot.c', 'damage/strike.c',
  'excuses/clocks.c', 'excuses/durable.c', 'excuses/excuses.c', 'excuses/proposals.c', 'excuses/shares.c',
  'features/backups.c', 'features/early.c', 'features/features.c', 'features/ids.c', 'features/operator.c', 'features/pairs.c', 'features/parts.c', 'features/refusals.c',
  'keys/check_changes.c', 'keys/check_passes.c', 'keys/check_reads.c', 'keys/lockers.c', 'keys/truth.c', 'keys/users.c', '../cluster/crashes.c',
  include_directories: root, dependencies: sim_needs, c_args: simulated)
sim_dep = declare_dependency(link_whole: sim_lib, link_with: cluster_mutants_lib, include_directories: root,
  dependencies: [sim_needs, mutants_dep], compile_args: simulated, link_args: '-Wl,--wrap=waiting_wake')
sim = executable('sim', 'sim.c', dependencies: sim_dep, export_dynamic: true)

test('sim', sim, args: '36', suite: 'sim', timeout: 120)
test('sim_more', sim, args: ['144', '36'], suite: ['sim', 'long'], timeout: 300)
test('sim_replays', sim, args: ['--twice', '20', '1000'], suite: ['sim', 'replays'], timeout: 120)
test('sim_checks', executable('sim_test_checks', 'test_checks.c', dependencies: [sim_dep, cmocka_dep],
  link_args: ['-Wl,--wrap=sim_live', '-Wl,--wrap=check_reader_lags']), suite: 'sim')
