isal_dep = dependency('libisal')
zstd_dep = dependency('libzstd')

log_lib = static_library('log',
  'archive.c', 'archive_file.c', 'file.c', 'lazy.c', 'notes.c', 'pack.c', 'runs.c', 'unpacked.c', 'view.c',
  'cell.c', 'cell_job.c', 'crc.c', 'disk.c', 'frame.c', 'frame_code.c', 'index.c', 'index_file.c', 'install.c', 'job.c',
  'job_run.c', 'join.c', 'listing.c', 'log.c', 'base.c', 'end.c', 'pages.c', 'repair/mend.c', 'repair/mend_run.c', 'open.c', 'read.c', 'read_run.c', 'recover.c',
  'reserve.c', 'reserve_disk.c',
  'repair/salvage.c', 'segment.c', 'settle.c', 'store.c', 'tail.c', 'trim.c', 'truncate.c', 'repair/verify.c', 'window.c',
  'repair/scrub.c', 'repair/scrub_pack.c', 'states.c', 'repair/uncached.c',
  include_directories: root, dependencies: [error_dep, isal_dep, zstd_dep])
log_dep = declare_dependency(link_with: log_lib, dependencies: error_dep)
