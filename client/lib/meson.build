# The library for programs in C: what it gives is in libclog.map, and nothing else of clog's is seen.
libclog = shared_library('clog', 'lib.c', 'keys.c', 'logs.c', 'readers.c', 'records.c', 'settings.c', 'redrive.c', 'workers.c', include_directories: root,
  version: '0.1.0', soversion: '0', install: true,
  gnu_symbol_visibility: 'default', link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'libclog.map',
  link_depends: files('libclog.map'), dependencies: [client_dep, service_dep, error_dep, uv_dep])
install_headers('clog.h')
import('pkgconfig').generate(libclog, name: 'clog', description: 'a replicated commit log, from C programs', libraries: libclog)
