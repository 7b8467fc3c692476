uv_dep = dependency('libuv')

# The core of libraft alone, from its static library: it needs neither libuv nor lz4. Other versions are refused, for
# the shims at its boundary are those of this one.
raft_dep = cc.find_library('raft', static: true, has_headers: 'raft.h')
if cc.compute_int('RAFT_VERSION_NUMBER', prefix: '#include <raft.h>', guess: 2201) != 2201
  error('libraft 0.22.1 is needed (dev/deps installs it)')
endif

# Built again for the simulator and the mutants, with what may be wrong in it (mutant.h).
cluster_sources = files(
  'audit.c', 'chore.c', 'clock.c', 'cluster.c', 'entries.c', 'force.c', 'gently.c', 'inspect.c', 'loop.c', 'open.c',
  'promise.c', 'replay.c', 'request.c', 'scrub.c', 'writer.c',
  'append/answer.c', 'append/append.c', 'append/batch.c', 'append/forward.c', 'append/level.c', 'append/place.c',
  'append/due.c', 'append/produce.c', 'append/propose.c', 'append/spans.c',
  'data/birth.c', 'data/first_level.c', 'data/heard.c', 'data/hint.c', 'data/identity.c', 'data/origin.c', 'data/recover.c', 'data/restore.c',
  'data/saved.c',
  'keys/estimate.c', 'keys/find.c', 'keys/gaps.c', 'keys/guard.c', 'keys/index.c', 'keys/newest.c', 'keys/pass.c', 'keys/plan.c',
  'keys/sieve.c', 'keys/table.c', 'keys/turns.c', 'logs/effect.c',
  'locks/lock_floor.c', 'locks/lock_leader.c', 'locks/lock_list.c', 'locks/lock_member.c', 'locks/lock_rows.c',
  'locks/lock_table.c',
  'logs/change.c', 'logs/command.c', 'logs/paging.c', 'logs/claims.c', 'logs/groups.c', 'logs/hold.c', 'logs/lease.c', 'logs/lookup.c', 'logs/reads.c', 'logs/redrive.c', 'logs/seek.c', 'logs/served.c', 'logs/skipped.c', 'logs/stranded.c',
  'logs/ahead.c', 'logs/timeline.c', 'logs/survey.c', 'queue/crews.c',
  'machine/catalog.c', 'machine/catalog_code.c', 'machine/configuration.c', 'machine/control.c', 'machine/machine.c',
  'machine/machine_code.c', 'machine/marks.c', 'machine/names.c', 'machine/readers.c', 'machine/settings.c',
  'logs/groups_rosters.c', 'machine/rosters.c', 'logs/creation.c', 'machine/configs.c', 'machine/agendas.c',
  'machine/ranges.c', 'members/stoppage.c',
  'machine/commits.c', 'machine/delivery_code.c', 'machine/kept.c', 'machine/producers.c', 'machine/producers_code.c',
  'members/ballot.c', 'members/bootstrap.c', 'members/join.c', 'members/departed.c', 'members/members.c', 'members/presence.c',
  'members/broker.c', 'members/probation.c', 'members/progress.c', 'members/twin.c',
  'peers/echo.c', 'peers/flow.c', 'peers/mend.c', 'peers/pace.c', 'peers/peer.c', 'peers/piece.c', 'peers/receive.c',
  'peers/announce.c', 'peers/refresh.c', 'peers/sender.c', 'peers/slow.c', 'peers/spacing.c', 'peers/validate.c',
  'queue/aside.c', 'queue/dispatch.c', 'queue/holders.c', 'queue/sessions.c', 'queue/settle.c', 'queue/take.c',
  'queue/agenda.c', 'queue/intake.c', 'queue/slips.c', 'queue/timetable.c', 'queue/waiting.c', 'queue/brake.c',
  'queue/delay.c', 'queue/report.c', 'queue/retry.c', 'queue/ticket.c', 'queue/updates.c',
  'raft/raft.c', 'raft/raft_receive.c', 'raft/raft_start.c', 'raft/shim.c',
  'retention/age.c', 'retention/border.c', 'retention/collect.c', 'retention/expiry.c', 'retention/reclaim.c', 'retention/refill.c',
  'retention/room.c',
  'session/epoch.c', 'session/rows.c', 'session/session.c',
  'transport/greet.c', 'transport/link.c', 'transport/listen.c', 'transport/notice.c', 'transport/stray.c',
  'transport/transport.c',
  'transport/wire.c', 'transport/wire_reader.c')
cluster_needs = [error_dep, hash_dep, log_dep, service_dep, observe_dep, trace_dep, proto_dep, tls_dep, channel_dep, raft_dep, uv_dep]

cluster_lib = static_library('cluster', cluster_sources, include_directories: root, implicit_include_directories: false,
  dependencies: cluster_needs)
cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: [log_dep, service_dep, raft_dep, uv_dep])
