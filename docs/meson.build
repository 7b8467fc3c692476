# The manual, the man pages, and completion for bash.
manual_dir = get_option('datadir') / 'doc' / 'clog'
meson.add_install_script(find_program('python3'), '-B', files('install_manual.py'), manual_dir)
install_man('clog.1', 'clogd.8')
install_data('clog.bash', rename: 'clog', install_dir: get_option('datadir') / 'bash-completion' / 'completions')
install_symlink('clogd', pointing_to: 'clog', install_dir: get_option('datadir') / 'bash-completion' / 'completions')

if get_option('tests')
  test('pages', find_program('/usr/bin/python3'), suite: 'docs', depends: [clog],
    args: ['-B', files('../tests/cmd/test_pages.py'), clogd])
endif
