test('service_health', executable('service_health_test', 'health_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('amount', executable('test_service_amount', 'test_amount.c', include_directories: root,
  dependencies: [service_dep, error_dep, dependency('cmocka')]), suite: 'service')
test('service_figures', executable('service_figures_test', 'figures_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('when', executable('test_service_when', 'test_when.c', include_directories: root,
  dependencies: [service_dep, error_dep, dependency('cmocka')]), suite: 'service')
test('service_cursor', executable('service_cursor_test', 'cursor_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_budget', executable('service_budget_test', 'budget_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_command', executable('service_command_test', 'command_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
test('service_attributes', executable('service_attributes_test', 'attributes_test.c', include_directories: root,
  dependencies: [service_dep, dependency('cmocka')]), suite: 'service')
