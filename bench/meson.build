# Programs that measure; bench/run runs them, and docs/internals/benchmarks.md tells what came out. They are built with all else; no
# test asserts on them.
threads_dep = dependency('threads')
executable('bench_backup', 'backup.c', include_directories: root, dependencies: [cluster_dep, isal_dep])
executable('bench_log', 'log.c', include_directories: root, dependencies: [log_dep, error_dep])
executable('bench_append', 'append.c', 'load.c', 'times.c', include_directories: root, dependencies: threads_dep)
executable('bench_peer', 'peer.c', 'load.c', 'times.c', include_directories: root, dependencies: threads_dep)
executable('bench_rpc', 'rpc.c', 'rpc_calls.c', 'rpc_kafka.c', 'rpc_text.c', 'times.c', include_directories: root,
  dependencies: [channel_dep, tls_dep, error_dep, nghttp2_dep, isal_dep, dependency('libuv')])
executable('bench_records', 'records.c', include_directories: root)
executable('bench_null_fs', 'null_fs.c', dependencies: fuse_dep)
executable('bench_work', 'work.c', 'load.c', 'times.c', include_directories: root, dependencies: [client_dep, error_dep, threads_dep])
executable('bench_delay', 'delay.c', 'times.c', include_directories: root)
executable('bench_crowd', 'crowd.c', 'times.c', include_directories: root, dependencies: openssl_dep)
shared_module('bench_meter', 'meter.c', include_directories: root, name_prefix: '')
rdkafka_dep = dependency('rdkafka', required: false)
if rdkafka_dep.found()
  executable('bench_librdkafka', 'librdkafka.c', 'times.c', include_directories: root, dependencies: rdkafka_dep)
endif
