uv_dep = dependency('libuv')

# The core of libraft alone, from its static library: it needs neither libuv nor lz4. Other versions are refused, for
# the shims at its boundary are those of this one.
raft_dep = cc.find_library('raft', static: true, has_headers: 'raft.h')
if cc.compute_int('RAFT_VERSION_NUMBER', prefix: '#include <raft.h>', guess: 2201) != 2201
  error('libraft 0.22.1 is needed (dev/deps installs it)')
endif

# Built once more for the simulator, with what may be wrong in it (mutant.h).
cluster_sources = files('age.c', 'answer.c', 'append.c', 'ballot.c', 'birth.c', 'bootstrap.c', 'chore.c', 'clock.c', 'clock_others.c', 'cluster.c', 'configuration.c', 'control.c', 'echo.c', 'entries.c', 'force.c', 'forward.c', 'greet.c', 'heard.c',
  'identity.c', 'inspect.c', 'join.c', 'link.c', 'listen.c', 'loop.c', 'machine.c', 'machine_code.c', 'members.c', 'mend.c', 'notice.c', 'open.c', 'origin.c', 'peer.c', 'presence.c', 'probation.c', 'raft.c',
  'raft_receive.c', 'raft_start.c', 'reads.c', 'receive.c', 'recover.c', 'request.c', 'restore.c', 'retain.c', 'sender.c', 'settings.c', 'shim.c', 'spans.c', 'transport.c', 'twin.c',
  'flow.c', 'piece.c', 'validate.c', 'wire.c', 'wire_reader.c', 'pace.c', 'replay.c',
  'audit.c', 'lookup.c', 'promise.c', 'progress.c', 'room.c', 'scrub.c', 'writer.c',
  'logs/collect.c', 'logs/command.c', 'logs/expiry.c', 'logs/place.c', 'logs/reclaim.c', 'logs/refill.c', 'logs/served.c',
  'logs/hold.c', 'logs/lease.c', 'logs/readers.c', 'logs/seek.c', 'logs/catalog.c', 'logs/catalog_code.c')
cluster_needs = [error_dep, log_dep, service_dep, observe_dep, trace_dep, proto_dep, tls_dep, channel_dep, raft_dep, uv_dep]

cluster_lib = static_library('cluster', cluster_sources, include_directories: root, implicit_include_directories: false,
  dependencies: cluster_needs)
cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: [log_dep, service_dep, raft_dep, uv_dep])
