foreach name : ['condition', 'json', 'lines', 'origin', 'parse', 'reason', 'route', 'samples', 'target']
  test('http_' + name, executable('http_' + name + '_test', 'http_' + name + '_test.c', include_directories: root,
    implicit_include_directories: false, dependencies: [http_dep, dependency('cmocka')]), suite: 'http')
endforeach
