dashboard = custom_target('dashboard', output: 'dashboard.h', command: [find_program('python3'), '-B', files('dashboard.py'),
  '@OUTPUT@', '@INPUT@'], input: files('dashboard/dashboard.html', 'dashboard/dashboard.css', 'dashboard/ask.js',
  'dashboard/words.js', 'dashboard/logs.js', 'dashboard/measure.js', 'dashboard/status.js', 'dashboard/graph.js', 'dashboard/watch.js',
  'dashboard/table.js', 'dashboard/columns.js', 'dashboard/change.js', 'dashboard/topic.js', 'dashboard/group.js',
  'dashboard/retention.js', 'dashboard/overview.js', 'dashboard/readers.js', 'dashboard/tail.js', 'dashboard/history.js',
  'dashboard/reader.js', 'dashboard/record.js', 'dashboard/append.js', 'dashboard/keys.js', 'dashboard/start.js'))
http_lib = static_library('http', dashboard, 'http.c', 'http_about.c', 'http_admin.c', 'http_answer.c',
  'http_append.c', 'http_attributes.c', 'http_condition.c', 'http_gzip.c', 'http_head.c', 'http_json.c',
  'http_compaction.c', 'http_keys.c', 'http_lines.c', 'http_logs.c',
  'http_history.c', 'http_samples.c', 'http_origin.c', 'http_page.c', 'http_parse.c', 'http_pieces.c',
  'http_range.c', 'http_refresh.c', 'http_record.c', 'http_request.c', 'http_saved.c', 'http_tail.c', 'http_target.c', 'http_tokens.c',
  'http_consumer.c', 'http_readers.c', 'http_receipt.c', 'http_redrive.c', 'http_since.c', 'http_topics.c',
  'http_url.c', 'http_websocket.c', 'http_wire.c', 'http_worker.c', include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, service_dep, gate_dep, topic_admin_dep, acceptor_dep, auth_dep, observe_dep, trace_dep, tls_dep, channel_dep, jansson_dep, openssl_dep,
    record_json_dep, dependency('libuv'), dependency('zlib')])
http_dep = declare_dependency(link_with: http_lib, dependencies: [service_dep, gate_dep, acceptor_dep, auth_dep, channel_dep])
