jansson_dep = dependency('jansson')
record_json_lib = static_library('record_json', 'read.c', 'write.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, service_dep, jansson_dep, dependency('libcrypto')])
record_json_dep = declare_dependency(link_with: record_json_lib, dependencies: [error_dep, service_dep])
