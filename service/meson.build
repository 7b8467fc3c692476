service_lib = static_library('service', 'amount.c', 'attribute_text.c', 'attributes.c', 'batch.c', 'budget.c', 'command.c', 'cursor.c', 'errors.c', 'figures.c', 'health.c', 'logs.c', 'queue.c', 'range.c', 'reader_text.c', 'readers.c', 'refresh.c', 'service.c', 'when.c', include_directories: root,
  dependencies: [error_dep, trace_dep])
service_dep = declare_dependency(link_with: service_lib, include_directories: root, dependencies: [error_dep, trace_dep])
