test('service_health', executable('service_health_test', 'health_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('amount', executable('test_service_amount', 'test_amount.c', include_directories: root,
  dependencies: [service_dep, error_dep, dependency('cmocka')]), suite: 'service')
test('service_figures', executable('service_figures_test', 'figures_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_excess', executable('service_excess_test', 'excess_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('when', executable('test_service_when', 'test_when.c', include_directories: root,
  dependencies: [service_dep, error_dep, dependency('cmocka')]), suite: 'service')
test('service_cursor', executable('service_cursor_test', 'cursor_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_budget', executable('service_budget_test', 'budget_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_command', executable('service_command_test', 'command_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_audit', executable('service_audit_test', 'audit_test.c', include_directories: root, link_args: '-Wl,--wrap=service_log',
  dependencies: [gate_dep, service_dep, observe_dep, dependency('cmocka')]), suite: 'service')
test('service_attributes', executable('service_attributes_test', 'attributes_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('record_json', executable('record_json_test', 'record_json_test.c', include_directories: root,
  dependencies: [record_json_dep, test_allocation_dep, dependency('cmocka')]), suite: 'service')
test('service_delivery', executable('service_delivery_test', 'delivery_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_slip', executable('service_slip_test', 'slip_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_words', executable('service_words_test', 'words_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_key_name', executable('service_key_name_test', 'key_name_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_times', executable('service_times_test', 'times_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_logs', executable('service_logs_test', 'logs_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_lock_text', executable('service_lock_text_test', 'lock_text_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_due', executable('service_due_test', 'due_test.c', include_directories: root,
  dependencies: [service_dep, error_dep, dependency('cmocka')]), suite: 'service')
test('service_mounts', executable('service_mounts_test', 'mounts_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
