uv_dep = dependency('libuv')

# The core of libraft alone, from its static library: it needs neither libuv nor lz4. Other versions are refused, for
# the shims at its boundary are those of this one.
raft_module = dependency('raft', method: 'pkg-config', version: '=0.22.1', include_type: 'system',
  not_found_message: 'dev/deps run installs libraft, or says how to build it')
raft_dep = declare_dependency(dependencies: [raft_module.partial_dependency(compile_args: true),
  cc.find_library('raft', static: true, dirs: raft_module.get_variable('libdir'))])
if cc.compute_int('RAFT_VERSION_NUMBER', prefix: '#include <raft.h>', dependencies: raft_dep, guess: 2201) != 2201
  error('libraft 0.22.1 is needed (dev/deps installs it)')
endif

# Built again for the simulator and the mutants, with what may be wrong in it (mutant.h).
cluster_sources = files(
  'audit.c', 'chore.c', 'cluster.c', 'entries.c', 'guesses.c', 'features.c', 'gently.c', 'inspect.c', 'loop.c', 'open.c', 'ops.c',
  'replay.c', 'timers.c',
  'append/answer.c', 'append/append.c', 'append/batch.c', 'append/due.c', 'append/forward.c', 'append/ids.c',
  'append/ids_log.c', 'append/level.c', 'append/place.c', 'append/produce.c', 'append/propose.c', 'append/receipts.c',
  'append/spans.c', 'append/writers.c',
  'commands/ask.c', 'commands/change.c', 'commands/command.c', 'commands/controls.c', 'commands/creation.c', 'commands/effect.c',
  'commands/paging.c', 'commands/promise.c', 'commands/survey.c',
  'core/age.c', 'core/clock.c', 'core/disk.c', 'core/early.c', 'core/echo.c', 'core/force.c', 'core/guard.c',
  'core/lookup.c', 'core/propose.c', 'core/request.c', 'core/status.c', 'core/writer.c',
  'data/birth.c', 'data/first_level.c', 'data/heard.c', 'data/hint.c', 'data/identity.c', 'data/origin.c',
  'data/recover.c', 'data/restore.c', 'data/saved.c', 'data/stray_file.c',
  'keys/estimate.c', 'keys/find.c', 'keys/gaps.c', 'keys/index.c', 'keys/index_room.c',
  'keys/leftover.c', 'keys/newest.c', 'keys/pass.c', 'keys/plan.c',
  'keys/sieve.c', 'keys/table.c', 'keys/turns.c',
  'locks/lock_break.c', 'locks/lock_fence.c',
  'locks/lock_floor.c', 'locks/lock_leader.c', 'locks/lock_list.c', 'locks/lock_member.c', 'locks/lock_rows.c',
  'locks/lock_table.c',
  'logs/ahead.c', 'logs/border.c', 'logs/groups_rosters.c', 'logs/letters.c', 'logs/reads.c', 'logs/seek.c',
  'logs/served.c', 'logs/timeline.c',
  'machine/agendas.c', 'machine/catalog.c', 'machine/catalog_code.c', 'machine/commits.c', 'machine/configs.c',
  'machine/configuration.c', 'machine/control.c', 'machine/delivery_code.c', 'machine/kept.c', 'machine/machine.c',
  'machine/machine_code.c', 'machine/marks.c', 'machine/names.c', 'machine/producers.c', 'machine/producers_code.c',
  'machine/dedup.c', 'machine/ranges.c', 'machine/readers.c', 'machine/results.c', 'machine/rosters.c', 'machine/settings.c',
  'members/ballot.c', 'members/bootstrap.c', 'members/broker.c', 'members/departed.c', 'members/join.c',
  'members/members.c', 'members/presence.c', 'members/probation.c', 'members/progress.c', 'members/stoppage.c',
  'members/stray.c', 'members/twin.c',
  'peers/announce.c', 'peers/flow.c', 'peers/mend.c', 'peers/pace.c', 'peers/peer.c', 'peers/piece.c',
  'peers/receive.c', 'peers/refresh.c', 'peers/sender.c', 'peers/slow.c', 'peers/spacing.c', 'peers/validate.c',
  'queue/agenda.c', 'queue/aside.c', 'queue/brake.c', 'queue/crews.c', 'queue/delay.c', 'queue/dispatch.c',
  'queue/holders.c', 'queue/intake.c', 'queue/report.c', 'queue/retry.c', 'queue/sessions.c', 'queue/settle.c',
  'queue/slips.c', 'queue/take.c', 'queue/ticket.c', 'queue/timetable.c', 'queue/updates.c', 'queue/waiting.c',
  'raft/raft.c', 'raft/raft_receive.c', 'raft/raft_start.c', 'raft/shim.c',
  'readers/claims.c', 'readers/groups.c', 'readers/hold.c', 'readers/lease.c', 'readers/redrive.c', 'readers/skipped.c',
  'readers/stranded.c',
  'retention/excess.c', 'retention/expiry.c',
  'session/epoch.c', 'session/rows.c', 'session/session.c',
  'storage/collect.c', 'storage/reclaim.c', 'storage/refill.c', 'storage/room.c', 'storage/scrub.c',
  'transport/greet.c', 'transport/link.c', 'transport/listen.c', 'transport/notice.c', 'transport/report.c', 'transport/stray.c',
  'transport/challenge.c', 'transport/transport.c', 'transport/wire.c', 'transport/wire_reader.c')
cluster_needs = [error_dep, hash_dep, log_dep, service_dep, observe_dep, trace_dep, proto_dep, tls_dep, channel_dep, turn_dep, raft_dep, uv_dep,
  dependency('libsodium')]

cluster_lib = static_library('cluster', cluster_sources, include_directories: root, implicit_include_directories: false,
  dependencies: cluster_needs)
cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: [log_dep, service_dep, raft_dep, uv_dep])
