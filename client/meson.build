client_lib = static_library('client', 'batches.c', 'binding.c', 'changes.c', 'claims.c', 'client.c', 'credentials.c', 'denial.c', 'exchange.c', 'frames.c', 'numbers.c', 'older.c', 'order.c',
  'known.c', 'layout.c', 'listing.c', 'locker.c', 'outcome.c', 'pace.c', 'range.c', 'reading.c', 'redrive.c', 'refresh.c', 'report.c', 'requests.c', 'roster.c',
  'rows.c', 'server.c', 'table.c', 'takes.c', 'takes_jobs.c', 'task.c', 'topics.c', 'view.c', include_directories: root,
  implicit_include_directories: false,
  dependencies: [error_dep, service_dep, proto_dep, trace_dep, tls_dep, channel_dep, nghttp2_dep, dependency('libuv')])
# Apart, since these work over any service.
consumer_lib = static_library('consumer', 'compact.c', 'consumer.c', 'keeper.c', include_directories: root, implicit_include_directories: false,
  dependencies: [service_dep, dependency('libuv'), dependency('threads')])
client_dep = declare_dependency(link_with: [client_lib, consumer_lib], dependencies: [service_dep, dependency('libuv')])
