project('clog', 'c',
  version: '0.9.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.1',
  # Meson's own libdir would be lib64 where dpkg-dev is missing, and Debian's loader does not look there.
  # gnu2x is C23, by the name that Meson knows before 1.4.
  default_options: ['c_std=gnu2x', 'warning_level=3', 'buildtype=debugoptimized', 'b_ndebug=false', 'libdir=lib'])

cc = meson.get_compiler('c')
if not cc.version().version_compare(cc.get_id() == 'gcc' ? '>=16' : '>=22')
  error('clog needs GCC 16 or Clang 22, not @0@ @1@: set up a new build folder with CC=$(dev/compiler)'.format(
    cc.get_id(), cc.version()))
endif
if get_option('c_std') not in ['gnu2x', 'gnu23']
  error('clog is written in C23: run "meson configure -Dc_std=gnu2x" on this build folder')
endif
add_project_arguments('-D_GNU_SOURCE', '-DCLOG_VERSION="@0@"'.format(meson.project_version()), language: 'c')
add_project_arguments(cc.get_supported_arguments(
  '-Wshadow', '-Wvla', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wold-style-definition', '-Wundef',
  '-Wwrite-strings', '-Wpointer-arith', '-Wformat=2', '-Wimplicit-fallthrough', '-Wnull-dereference',
  # A switch without a default must name every value, so that a new command does not compile until it is handled.
  '-Werror=switch',
  '-Wno-missing-field-initializers', '-Wno-unused-parameter',
  # Otherwise GCC lets an initializer zero only one member of a union, and leaves the stack's bytes in the rest.
  '-fzero-init-padding-bits=unions',
  '-fstack-protector-strong', '-fstack-clash-protection', '-fcf-protection', '-fno-strict-aliasing',
  '-fno-common'), language: 'c')
add_project_link_arguments(cc.get_supported_link_arguments('-Wl,-z,relro,-z,now', '-Wl,-z,noexecstack',
  '-Wl,--as-needed'), language: 'c')
if get_option('b_sanitize') == 'none' and get_option('optimization') != '0'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3', language: 'c')
endif

if get_option('fuzz')
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

# A room sees the others by their doors: "log/log.h", from the root.
root = include_directories('.')

subdir('base/error')
subdir('base/hash')
subdir('base/json_out')
subdir('base/pool')
subdir('base/errand')
subdir('base/fileset')
subdir('log')
subdir('base/observe')
subdir('base/turn')
subdir('proto')
subdir('base/trace')
subdir('service')
subdir('base/auth')
subdir('service/gate')
subdir('service/record_json')
subdir('service/topic_admin')
subdir('base/tls')
subdir('base/channel')
subdir('cluster')
subdir('net/acceptor')
subdir('net/http')
subdir('net/kafka')
subdir('net/rpc')
subdir('client')
subdir('client/lib')
subdir('fs')
subdir('cmd')
subdir('docs')
subdir('deploy/systemd')
if get_option('tests')
  subdir('tests')
  subdir('bench')
endif
