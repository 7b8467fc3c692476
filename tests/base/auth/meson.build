auth_parts = static_library('auth_parts', 'clock.c', 'issuer.c', '../../log/fixture/folder.c', include_directories: root,
  implicit_include_directories: false, dependencies: [auth_dep, dependency('libcrypto')])
# Whole, because a sanitizer defines time() weakly, and lld then does not look for its wrapper in an archive.
auth_parts_dep = declare_dependency(link_whole: auth_parts, link_args: ['-Wl,--wrap=time'],
  dependencies: [auth_dep, error_dep, dependency('libcrypto')])

test('auth', executable('auth_test', 'auth_test.c', include_directories: root,
  dependencies: [auth_dep, dependency('cmocka')]), suite: 'auth')

foreach name, args : {'access': ['-Wl,--wrap=getpwuid_r'], 'acl': [], 'key_set': [], 'keys': [], 'token': [], 'web_token': [],
                      'cost': ['-Wl,--wrap=strcmp,--wrap=CRYPTO_memcmp'],
                      'verified': ['-Wl,--wrap=EVP_DigestVerify,--wrap=hash_name']}
  test('auth_' + name, executable('auth_' + name + '_test', name + '_test.c', include_directories: root,
    implicit_include_directories: false, link_args: args, dependencies: [auth_parts_dep, dependency('cmocka')]), suite: 'auth')
endforeach

# Memory that runs out, this room's own, jansson's and OpenSSL's.
test('auth_memory', executable('auth_memory_test', 'memory_test.c', include_directories: root,
  implicit_include_directories: false,
  dependencies: [auth_parts_dep, test_allocation_dep, dependency('jansson'), dependency('cmocka')]), suite: 'auth')
