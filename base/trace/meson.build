trace_lib = static_library('trace', 'body.c', 'context.c', 'queue.c', 'settings.c', 'span.c', include_directories: root,
  implicit_include_directories: false, dependencies: [error_dep, observe_dep, proto_dep])
trace_dep = declare_dependency(link_with: trace_lib, include_directories: root)
# Apart, for only clogd sends spans. It loads libcurl when it needs it.
curl_headers = dependency('libcurl', version: '>=7.87').partial_dependency(compile_args: true, includes: true)
trace_send_lib = static_library('trace_send', 'libcurl.c', 'send.c', include_directories: root, implicit_include_directories: false,
  dependencies: [error_dep, observe_dep, proto_dep, fileset_dep, trace_dep, curl_headers, dependency('openssl'), dependency('libuv')])
trace_send_dep = declare_dependency(link_with: trace_send_lib, dependencies: [trace_dep, dependency('openssl')])
