#ifndef DAYBOOK_JOB_OUTPUT_H
#define DAYBOOK_JOB_OUTPUT_H

// What job.c needs of job_output.c.

/// Prepares to keep the end of standard output and error. A stream for which that fails is left alone.
/// All signals must be blocked, and no other thread may run. `arguments` are those of `main`.
void daybook_output_prepare(char **arguments);
/// In the job: replaces the streams that are copied by their pipes.
void daybook_output_redirect(void);
/// In the wrapper: closes its ends of those pipes.
void daybook_output_close_pipes(void);

#endif
