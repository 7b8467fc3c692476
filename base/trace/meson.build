trace_lib = static_library('trace', 'body.c', 'context.c', 'queue.c', 'settings.c', 'span.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, observe_dep, proto_dep])
trace_dep = declare_dependency(link_with: trace_lib, include_directories: root)
# Apart, for only clogd sends spans, and only it needs libcurl.
trace_send_lib = static_library('trace_send', 'send.c', include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, observe_dep, proto_dep, trace_dep, dependency('libcurl', version: '>=7.87'), dependency('openssl'), dependency('libuv')])
trace_send_dep = declare_dependency(link_with: trace_send_lib, dependencies: [trace_dep, dependency('libcurl'), dependency('openssl')])
