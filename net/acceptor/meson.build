acceptor_lib = static_library('acceptor', 'acceptor.c', 'admission.c', 'networks.c', 'vetting.c',
  include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, errand_dep, auth_dep, observe_dep, tls_dep, turn_dep, channel_dep])
acceptor_dep = declare_dependency(link_with: acceptor_lib, dependencies: [channel_dep, turn_dep])
