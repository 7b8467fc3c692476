cares_dep = dependency('libcares')
channel_lib = static_library('channel', 'address.c', 'channel.c', 'channels.c', 'framing.c', 'local.c', 'local_channel.c', 'peer_uid.c', 'reach.c', 'socket.c', 'resolve.c', 'resolve_order.c',
  'resolve_query.c', 'sending.c', include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, errand_dep, tls_dep, cares_dep, dependency('libnghttp2'), dependency('libuv')])
channel_dep = declare_dependency(link_with: channel_lib, dependencies: dependency('libuv'))
