foreach name : ['address', 'framing', 'peer_uid', 'reach']
  test('channel_' + name, executable('channel_' + name + '_test', name + '_test.c', include_directories: root,
    dependencies: [channel_dep, error_dep, dependency('cmocka')]), suite: 'channel')
endforeach

# Names, asked of a DNS server on loopback.
resolving_lib = static_library('resolving', 'resolving.c', 'name_server.c', include_directories: root,
  dependencies: [channel_dep, dependency('cmocka')])
foreach name, more : {'resolve': [], 'resolve_query': [], 'resolve_order': [], 'resolve_garbage': [],
    'resolve_life': [test_allocation_dep, cares_dep]}
  test('channel_' + name, executable('channel_' + name + '_test', name + '_test.c', include_directories: root,
    link_with: resolving_lib, dependencies: [channel_dep, dependency('cmocka')] + more), suite: 'channel')
endforeach
