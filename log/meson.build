isal_dep = dependency('libisal')
zstd_dep = dependency('libzstd')

log_lib = static_library('log',
  'cell.c', 'crc.c', 'disk.c', 'file.c', 'listing.c', 'log.c', 'open.c', 'pages.c',
  'archive/archive.c', 'archive/archive_file.c', 'archive/block.c', 'archive/evict.c', 'archive/pack.c',
  'archive/search.c', 'archive/unpacked.c',
  'frame/flaw.c', 'frame/frame.c', 'frame/frame_code.c', 'frame/join.c', 'frame/notes.c', 'frame/salvage.c',
  'reading/evicted.c', 'reading/lazy.c', 'reading/pool.c', 'reading/probe.c',
  'reading/read.c', 'reading/read_run.c', 'reading/view.c', 'reading/view_plan.c',
  'repair/mend.c', 'repair/mend_run.c', 'repair/scrub.c', 'repair/scrub_pack.c', 'repair/uncached.c', 'repair/verify.c',
  'segment/end.c', 'segment/expect.c', 'segment/index.c', 'segment/index_file.c', 'segment/near.c', 'segment/recover.c',
  'segment/runs.c', 'segment/segment.c', 'segment/settle.c', 'segment/store.c', 'segment/summary.c',
  'segment/tail.c', 'segment/tear.c', 'segment/window.c',
  'writing/base.c', 'writing/cell_job.c', 'writing/install.c', 'writing/job.c', 'writing/job_run.c',
  'writing/reserve.c', 'writing/reserve_disk.c', 'writing/states.c', 'writing/trim.c', 'writing/truncate.c',
  include_directories: root, dependencies: [error_dep, isal_dep, zstd_dep])
log_dep = declare_dependency(link_with: log_lib, dependencies: error_dep)
