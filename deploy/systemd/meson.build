# What a machine needs to run clogd or clog mount as a service: units, their user, folders and examples of configurations.
systemd_dir = get_option('prefix') / 'lib'
examples_dir = manual_dir / 'examples'
foreach unit : ['clogd.service', 'clog-mount@.service', 'clog-mount-settings@.service', 'clog-history.service',
                'clog-history.timer']
  configure_file(input: unit + '.in', output: unit,
    configuration: {'bindir': get_option('prefix') / get_option('bindir'), 'manual': get_option('prefix') / manual_dir,
      'libexecdir': get_option('prefix') / get_option('libexecdir')},
    install_dir: systemd_dir / 'systemd' / 'system')
endforeach
install_data('mount.fuse.clog', install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')
install_data('clog-users', install_dir: get_option('libexecdir') / 'clog', install_mode: 'rwxr-xr-x')
install_data('sysusers.conf', rename: 'clog.conf', install_dir: systemd_dir / 'sysusers.d')
install_data('tmpfiles.conf', rename: 'clog.conf', install_dir: systemd_dir / 'tmpfiles.d')
install_data('after-clog.conf', 'clogd.yaml', 'history.conf', 'mount.conf', 'without-mount.conf',
  install_dir: examples_dir)

# The licences, of clog and of libraft, which is linked into it.
install_data('../../LICENSE', '../../NOTICE', '../licenses/LGPL-3', '../licenses/GPL-3', install_dir: manual_dir)

# The loader finds the library after this. A staged installation (DESTDIR) is not this machine's.
meson.add_install_script('sh', '-c', '[ -n "$DESTDIR" ] || [ "$(id -u)" != 0 ] || PATH=$PATH:/sbin:/usr/sbin ldconfig')
