kafka_codec_deps = [dependency('zlib'), dependency('liblz4'), zstd_dep, dependency('snappy')]
kafka_lib = static_library('kafka',
  'advertise.c', 'apis.c', 'batch.c', 'codec.c', 'codes.c', 'conn.c', 'listener.c', 'request.c', 'schema.c', 'topic.c',
  'fetch.c', 'gather.c', 'lacking.c', 'list_offsets.c', 'log_dirs.c', 'metadata.c', 'produce.c', 'rewind.c',
  'coordinator.c', 'coordinator_rejoin.c', 'coordinator_store.c',
  'group.c', 'group_admin.c', 'group_code.c', 'group_name.c', 'group_table.c',
  'membership.c', 'offsets.c', 'offsets_fetch.c',
  'admin.c', 'admin_cleanup.c', 'admin_configs.c', 'admin_delete.c', 'admin_describe.c', 'admin_settings.c',
  'admin_topics.c', 'login.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, service_dep, gate_dep, acceptor_dep, auth_dep, observe_dep, trace_dep, tls_dep, channel_dep, kafka_codec_deps,
    isal_dep, dependency('libuv')])
kafka_dep = declare_dependency(link_with: kafka_lib, dependencies: [service_dep, gate_dep, acceptor_dep, auth_dep, channel_dep])
