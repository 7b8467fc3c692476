# A door without sockets. It has what the channel room has, so that this is not linked.
door_lib = static_library('door', 'door.c', include_directories: root, implicit_include_directories: false,
  dependencies: [rpc_dep, proto_dep, nghttp2_dep, dependency('libuv')])
door_dep = declare_dependency(link_with: door_lib, dependencies: [rpc_dep, proto_dep, nghttp2_dep, dependency('libuv')])

foreach name : ['arena', 'recycler', 'request', 'status']
  test('rpc_' + name, executable('rpc_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, dependencies: [rpc_dep, proto_dep, dependency('cmocka')]), suite: 'rpc')
endforeach
rpc_client_lib = static_library('rpc_client', 'client.c', include_directories: root, implicit_include_directories: false,
  dependencies: [door_dep, dependency('cmocka')])
foreach name, more : {'limits': [], 'reflect': [], 'batch': [], 'bearer': [error_dep], 'clog': [], 'allocation': [test_allocation_dep]}
  test('rpc_' + name, executable('rpc_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, link_with: rpc_client_lib,
    dependencies: [door_dep, dependency('cmocka')] + more), suite: 'rpc')
endforeach
test('rpc_watch', executable('rpc_watch_test', 'watch_test.c', include_directories: root,
  implicit_include_directories: false, link_with: rpc_client_lib, link_args: ['-Wl,--wrap=auth_authorize_any'],
  dependencies: [door_dep, dependency('cmocka')]), suite: 'rpc')
