# Only dev/tarball builds it.
executable('launcher', 'launcher.c', link_args: '-static', pie: false, build_by_default: false)
