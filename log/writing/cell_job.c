/* A job that saves a cell on the log's writer thread. */
#include "log/writing/job.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

int log_cell_begin(struct log_disk *disk, const char *folder, const char *name, struct log_cell *cell,
                   const void *value, size_t size, struct log_job **job)
{
	const size_t name_size = strlen(name) + 1;
	struct log_job *made = calloc(1, sizeof *made);
	unsigned char *data = malloc(size + name_size);
	assert(cell->generation > 0);
	if (made == NULL || data == NULL) {
		free(made);
		free(data);
		return -ENOMEM;
	}
	memcpy(data, value, size);
	memcpy(data + size, name, name_size);
	*made = (struct log_job){
		.kind = JOB_CELL, .disk = disk, .folder = folder, .cell = *cell, .data = data, .data_size = size};
	cell->generation += LOG_CELL_SAVE_GENERATIONS;
	*job = made;
	return 0;
}

int job_run_cell(struct log_job *job)
{
	char path[PATH_MAX];
	log_file_path(path, job->folder, (const char *)job->data + job->data_size);
	return log_cell_save(job->disk, job->folder, path, &job->cell, job->data, job->data_size, &job->error);
}

int log_cell_end(struct log_job *job, struct clog_error *err)
{
	const int rc = job->error.code;
	if (rc != 0)
		clog_error_set(err, rc, "%s", job->error.text);
	job_destroy(job);
	return rc;
}
