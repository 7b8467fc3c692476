test('acceptor_networks', executable('acceptor_networks_test', 'networks_test.c', include_directories: root,
  implicit_include_directories: false, dependencies: [acceptor_dep, error_dep, dependency('cmocka')]), suite: 'acceptor')
