gate_lib = static_library('gate', 'gate.c', 'record.c', include_directories: root,
  dependencies: [error_dep, service_dep, auth_dep, observe_dep])
gate_dep = declare_dependency(link_with: gate_lib, dependencies: [service_dep, auth_dep, observe_dep])
