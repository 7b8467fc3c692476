nghttp2_dep = dependency('libnghttp2', version: '>=1.52')
described = custom_target('described', input: ['descriptors.py', descriptors], output: 'descriptors.h',
  command: [find_program('python3'), '-B', '@INPUT0@', '@INPUT1@', '@OUTPUT@'])
rpc_lib = static_library('rpc', described, 'arena.c', 'batch.c', 'call.c', 'change.c', 'changes.c', 'command.c', 'connection.c',
  'consume.c', 'health.c', 'hold.c', 'http2.c', 'key_change.c', 'keys.c', 'list.c', 'listener.c', 'lookup.c', 'methods.c', 'produce.c', 'range.c', 'read.c', 'record.c',
  'reflect.c', 'pool.c', 'request.c', 'room.c', 'servers.c', 'settings.c', 'status.c', 'subscribe.c', 'topics.c', 'watch.c', 'work.c', 'work_jobs.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, service_dep, gate_dep, topic_admin_dep, acceptor_dep, auth_dep, observe_dep, trace_dep, proto_dep, tls_dep, channel_dep, nghttp2_dep,
    dependency('libuv')])
rpc_dep = declare_dependency(link_with: rpc_lib, dependencies: [service_dep, gate_dep, acceptor_dep, auth_dep, channel_dep])
