service_lib = static_library('service',
  'attributes.c', 'backlog.c',
  'batch.c', 'budget.c', 'change.c', 'command.c', 'cursor.c', 'explain.c', 'figures.c', 'health.c',
  'keys.c', 'levels.c', 'locks.c', 'logs.c', 'mounts.c', 'range.c', 'refresh.c', 'service.c', 'times.c', 'withheld.c',
  'readers/activity.c', 'readers/delivery.c', 'readers/letters.c', 'readers/queue.c', 'readers/readers.c',
  'readers/due.c', 'readers/early.c', 'readers/excess.c', 'readers/notes.c', 'readers/shift.c',
  'readers/slip.c', 'readers/words.c',
  'text/amount.c', 'text/attribute_text.c', 'text/delivery_text.c', 'text/failing_text.c', 'text/ids_text.c',
  'text/key_name.c',
  'text/lock_text.c', 'text/printable.c', 'text/reader_text.c', 'text/retention.c', 'text/typed.c', 'text/when.c',
  'topics/brokers.c', 'topics/configs.c', 'topics/configs_view.c', 'topics/topics.c',
  include_directories: root,
  dependencies: [error_dep, json_out_dep, pool_dep, trace_dep])
service_dep = declare_dependency(link_with: service_lib, include_directories: root, dependencies: [error_dep, json_out_dep, pool_dep, trace_dep])
