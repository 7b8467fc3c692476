# A program on the client, for the tests of real members.
client_drive = executable('client_drive', 'drive.c', include_directories: root, implicit_include_directories: false,
  dependencies: [client_dep, error_dep])

# The client and servers that are real doors over a log in memory, on one loop.
far_lib = static_library('far', 'far.c', 'far_service.c', include_directories: root, implicit_include_directories: false,
  dependencies: [client_dep, rpc_dep, proto_dep, nghttp2_dep, error_dep, dependency('cmocka')])
foreach name, more : {'append': [], 'resend': [], 'read': [], 'early': [], 'locker': [],
                      'credentials': [tls_dep], 'end': [test_allocation_dep]}
  test('client_' + name, executable('client_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, link_with: far_lib,
    dependencies: [client_dep, rpc_dep, proto_dep, nghttp2_dep, error_dep, dependency('cmocka')] + more), suite: 'client',
    timeout: 120)
endforeach

test('client_pace', executable('client_pace_test', 'pace_test.c', include_directories: root,
  implicit_include_directories: false, link_with: far_lib,
  link_args: ['-Wl,--wrap=table_changes,--wrap=method_find,--wrap=call_unpack'],
  dependencies: [client_dep, rpc_dep, proto_dep, nghttp2_dep, error_dep, dependency('cmocka')]), suite: 'client',
  timeout: 120)
test('client_outcome', executable('client_outcome_test', 'outcome_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [client_dep, dependency('cmocka')]), suite: 'client')
test('client_older', executable('client_older_test', 'older_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [client_dep, dependency('cmocka')]), suite: 'client')
test('client_table', executable('client_table_test', 'table_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [client_dep, proto_dep, nghttp2_dep, dependency('cmocka')]), suite: 'client')
foreach name : ['hostile', 'proxied']
  test('client_' + name, executable('client_' + name + '_test', [name + '_test.c', 'listen.c'],
    include_directories: root, implicit_include_directories: false,
    dependencies: [client_dep, nghttp2_dep, dependency('cmocka')]), suite: 'client')
endforeach
test('client_known', executable('client_known_test', 'known_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [client_dep, proto_dep, nghttp2_dep, dependency('cmocka')]), suite: 'client')
