cares_dep = dependency('libcares')
channel_lib = static_library('channel', 'address.c', 'channel.c', 'channels.c', 'framing.c', 'local.c', 'local_channel.c', 'pacing.c', 'peer_uid.c', 'reach.c', 'socket.c', 'resolve.c', 'resolve_order.c',
  'orphan.c', 'resolve_query.c', 'resolve_system.c', 'sending.c', include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, errand_dep, tls_dep, turn_dep, cares_dep, dependency('libnghttp2'), dependency('libuv')])
# A thread of resolve_system.c may outlive its caller, so dlclose must not unmap libclog.
channel_dep = declare_dependency(link_with: channel_lib, link_args: '-Wl,-z,nodelete', dependencies: dependency('libuv'))
