# Manual pages, and completion for bash.
install_man('clog.1', 'clogd.8')
install_data('clog.bash', rename: 'clog', install_dir: get_option('datadir') / 'bash-completion' / 'completions')
install_symlink('clogd', pointing_to: 'clog', install_dir: get_option('datadir') / 'bash-completion' / 'completions')

if get_option('tests')
  test('pages', find_program('/usr/bin/python3'), suite: 'docs', depends: [clog],
    args: ['-B', files('../tests/cmd/test_pages.py'), clogd])
endif
