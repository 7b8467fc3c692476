kafka_codec_deps = [dependency('zlib'), dependency('liblz4'), zstd_dep, dependency('snappy')]
kafka_lib = static_library('kafka',
  'advertise.c', 'apis.c', 'codes.c', 'conn.c', 'lacking.c', 'listener.c', 'login.c', 'metadata.c', 'request.c',
  'schema.c', 'topic.c',
  'admin/admin.c', 'admin/admin_cleanup.c', 'admin/admin_configs.c', 'admin/admin_delete.c', 'admin/admin_describe.c',
  'admin/admin_replicas.c', 'admin/admin_settings.c', 'admin/admin_topics.c', 'admin/log_dirs.c',
  'groups/coordinator.c', 'groups/coordinator_rejoin.c', 'groups/coordinator_store.c', 'groups/group.c',
  'groups/group_admin.c', 'groups/group_code.c', 'groups/group_name.c', 'groups/group_table.c', 'groups/membership.c',
  'groups/offsets.c', 'groups/offsets_fetch.c',
  'records/batch.c', 'records/codec.c', 'records/fetch.c', 'records/gather.c', 'records/list_offsets.c',
  'records/large.c', 'records/produce.c', 'records/producer.c', 'records/rewind.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, service_dep, gate_dep, acceptor_dep, auth_dep, observe_dep, trace_dep, tls_dep, channel_dep, kafka_codec_deps,
    isal_dep, dependency('libuv')])
kafka_dep = declare_dependency(link_with: kafka_lib, dependencies: [service_dep, gate_dep, acceptor_dep, auth_dep, channel_dep])
