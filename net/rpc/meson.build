nghttp2_dep = dependency('libnghttp2', version: '>=1.52')
described = custom_target('described', input: ['descriptors.py', descriptors], output: 'descriptors.h',
  command: [find_program('python3'), '-B', '@INPUT0@', '@INPUT1@', '@OUTPUT@'])
rpc_lib = static_library('rpc', described,
  'arena.c', 'call.c', 'connection.c', 'ending.c', 'http2.c', 'limits.c', 'listener.c', 'lookup.c', 'recycler.c', 'request.c', 'room.c', 'sending.c', 'status.c',
  'methods/batch.c', 'methods/change.c', 'methods/changes.c', 'methods/command.c', 'methods/consume.c',
  'methods/health.c', 'methods/hold.c', 'methods/key_change.c', 'methods/keys.c', 'methods/list.c',
  'methods/lock.c', 'methods/methods.c',
  'methods/produce.c', 'methods/range.c', 'methods/read.c', 'methods/record.c', 'methods/reflect.c', 'methods/report.c', 'methods/retries.c',
  'methods/servers.c', 'methods/settings.c', 'methods/subscribe.c', 'methods/switches.c', 'methods/topics.c', 'methods/watch.c',
  'methods/work.c', 'methods/work_jobs.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, service_dep, gate_dep, topic_admin_dep, acceptor_dep, auth_dep, observe_dep, trace_dep, proto_dep, tls_dep, channel_dep, nghttp2_dep,
    dependency('libuv')])
rpc_dep = declare_dependency(link_with: rpc_lib, dependencies: [service_dep, gate_dep, acceptor_dep, auth_dep, channel_dep])
