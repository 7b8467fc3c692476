foreach name : ['context', 'settings', 'span']
  test('trace_' + name, executable('trace_' + name + '_test', name + '_test.c', include_directories: root,
    dependencies: [trace_dep, observe_dep, proto_dep, error_dep, dependency('cmocka')]), suite: 'trace')
endforeach
