python = find_program('python3')

test('tree', python, args: ['-B', files('style.py'), meson.project_source_root()], suite: 'style')
test('rules', python, args: ['-B', files('test_style.py')], suite: 'style')
test('changed', python, args: ['-B', files('test_changed.py'), meson.project_build_root()], suite: 'style', timeout: 60)
test('symbol_rules', python, args: ['-B', files('test_symbols.py')], suite: 'style')
test('symbols', python, args: ['-B', files('symbols.py'), meson.project_build_root()], depends: [cluster_lib, fs_lib],
  suite: 'style')
test('names_once', python, suite: 'style', args: ['-B', files('names_once.py'), find_program('nm').full_path(), error_lib, log_lib,
  service_lib, gate_lib, record_json_lib, auth_lib, observe_lib, trace_lib, channel_lib, rpc_lib,
  kafka_lib, http_lib, acceptor_lib, topic_admin_lib, errand_lib, fileset_lib, tls_lib, hash_lib, cluster_lib, fs_lib, client_lib, options_lib])
