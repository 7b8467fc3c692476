# Fuzz targets: with -Dfuzz=true and clang (docs/internals/testing.md) they fuzz; else they are given, as a test, each
# input that they start from, tests/fuzz/corpus/<target>/*.
fuzz_lib = static_library('fuzz_parts', 'seal.c', 'two_segments.c', 'viewed.c', dependencies: test_log_dep)
fuzz_dep = declare_dependency(link_with: fuzz_lib, dependencies: test_log_dep)
subdir('corpus')

foreach target, parts : {'fuzz_log_cell': fuzz_dep, 'fuzz_log_frame': fuzz_dep, 'fuzz_log_index': fuzz_dep,
  'fuzz_log_open': fuzz_dep, 'fuzz_log_pack': fuzz_dep, 'fuzz_tls_identity': [tls_dep, error_dep],
  'fuzz_cluster_wire': cluster_dep, 'fuzz_cluster_machine': cluster_dep, 'fuzz_rpc_frame': door_dep, 'fuzz_rpc_request': door_dep,
  'fuzz_http_parse': [http_dep, error_dep],
  'fuzz_http_json': [http_dep, error_dep],
  'fuzz_http_lines': [http_dep, error_dep],
  'fuzz_http_websocket': declare_dependency(sources: '../../net/http/protocol/http_websocket.c',
    dependencies: [jansson_dep, openssl_dep, dependency('libuv')]),
  'fuzz_kafka_batch': kafka_dep, 'fuzz_kafka_requests': [kafka_dep, cluster_host_dep, dependency('libuv')],
  'fuzz_kafka_roster': [kafka_dep, cluster_dep, zstd_dep],
  'fuzz_acceptor_networks': [acceptor_dep, error_dep],
  'fuzz_fs_settings': fs_dep, 'fuzz_fs_spool': [fs_dep, fuse_dep],
  'fuzz_service_attributes': service_dep, 'fuzz_service_key_name': service_dep, 'fuzz_service_configs': service_dep,
  'fuzz_service_due': [service_dep, error_dep],
  'fuzz_service_slip': service_dep,
  'fuzz_client_range': [client_dep, channel_dep, nghttp2_dep],
  'fuzz_cmd_backup': backup_dep, 'fuzz_cmd_history': [clog_commands_dep, zstd_dep],
  'fuzz_record_json': record_json_dep,
  'fuzz_auth_acl': [auth_dep, error_dep], 'fuzz_auth_token': [auth_dep, error_dep],
  'fuzz_auth_bearer': [auth_parts_dep, error_dep],
  'fuzz_auth_key_set': [auth_dep, error_dep, dependency('libcrypto')]}
  if get_option('fuzz')
    executable(target, target + '.c', include_directories: root, dependencies: parts, link_args: '-fsanitize=fuzzer')
  else
    test(target, executable(target + '_replay', target + '.c', 'replay.c', include_directories: root,
      dependencies: parts),
      args: meson.current_source_dir() / 'corpus' / target, suite: 'fuzz')
  endif
endforeach
