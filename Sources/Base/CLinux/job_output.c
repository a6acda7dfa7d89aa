// The end of a job's output.
//
// A file, a pipe, a socket or /dev/null gets a process that copies to it, so that the record never has
// what others wrote there. That process lives as long as anybody can write, so neither a killed wrapper
// nor a job in the background meets a closed pipe.
// Terminals and other devices are left alone.

#define _GNU_SOURCE
#include "job_output.h"
#include "clinux.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

enum { COPY_BYTES = 65536 };

/// Memory that a copier shares with the wrapper.
struct tail {
    uint64_t total;
    bool copier_exits, has_discarded;
    uint8_t ring[DAYBOOK_OUTPUT_BYTES];
};

struct capture {
    /// The wrapper shuts `control` down when the job has ended, and the copier closes it
    /// when it has passed on all that was written until then.
    struct tail *tail;
    pid_t copier;
    int pipe, control;
    bool is_file;
};

static struct capture captures[2] = {{.pipe = -1, .control = -1}, {.pipe = -1, .control = -1}};
/// Whether both streams go to one place. They then share the first capture, which keeps their order.
static bool is_merged;
static char **command_line;

// The copier: 0 is the job's pipe, 1 the real stream, 2 the control socket.

static void write_all(const uint8_t *bytes, size_t count, struct tail *tail) {
    while (count > 0) {
        ssize_t written = write(1, bytes, count);
        if (written >= 0) {
            bytes += written;
            count -= (size_t)written;
        } else if (errno == EAGAIN) {
            poll(&(struct pollfd){.fd = 1, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            tail->has_discarded = tail->copier_exits = true;
            _exit(0);
        }
    }
}

static void keep(struct tail *tail, const uint8_t *bytes, size_t count) {
    size_t offset = count > DAYBOOK_OUTPUT_BYTES ? count - DAYBOOK_OUTPUT_BYTES : 0;
    while (offset < count) {
        size_t position = (tail->total + offset) % DAYBOOK_OUTPUT_BYTES;
        size_t room = DAYBOOK_OUTPUT_BYTES - position;
        size_t part = count - offset < room ? count - offset : room;
        memcpy(tail->ring + position, bytes + offset, part);
        offset += part;
    }
    tail->total += count;
}

/// Copies once. Returns the count, which is 0 at the end of the input.
static ssize_t copy(struct tail *tail, bool keeps) {
    static uint8_t buffer[COPY_BYTES];
    ssize_t count = read(0, buffer, sizeof buffer);
    if (count <= 0) return 0;
    if (keeps) keep(tail, buffer, (size_t)count);
    write_all(buffer, (size_t)count, tail);
    return count;
}

/// Copies what is in the pipe now. Returns whether more can come.
static bool drain(struct tail *tail) {
    int waiting = 0;
    ioctl(0, FIONREAD, &waiting);
    while (waiting > 0) {
        ssize_t count = copy(tail, true);
        if (count == 0) return false;
        waiting -= (int)count;
    }
    struct pollfd input = {.fd = 0, .events = POLLIN};
    return poll(&input, 1, 0) <= 0 || input.revents != POLLHUP;
}

static void close_from(int first) {
#ifdef SYS_close_range
    if (syscall(SYS_close_range, first, ~0u, 0) == 0) return;
#endif
    for (long number = first, end = sysconf(_SC_OPEN_MAX); number < end; number++) close((int)number);
}

/// A copier can outlive its job, which `ps` must then no longer show. The words lie one after another.
static void rename_copier(void) {
    size_t size = 0;
    for (char **word = command_line; *word != NULL; word++) size += strlen(*word) + 1;
    memset(command_line[0], 0, size);
    snprintf(command_line[0], size, "job-output");
    prctl(PR_SET_NAME, "job-output");
}

/// Closes the job's pipe. Returns whether bytes are left in it, which only its other end can tell by then.
static bool close_input(void) {
    int other_end = open("/proc/self/fd/0", O_WRONLY | O_NONBLOCK), waiting = 0;
    if (other_end >= 0) close(0);
    ioctl(other_end >= 0 ? other_end : 0, FIONREAD, &waiting);
    return waiting > 0;
}

static _Noreturn void run_copier(int input, int stream, int control, struct tail *tail) {
    dup2(input, 0);
    dup2(stream, 1);
    dup2(control, 2);
    close_from(3);
    rename_copier();
    // The real stream is watched for errors only: when its reader leaves, the job's pipe closes too.
    struct pollfd watched[] = {{.fd = 0, .events = POLLIN}, {.fd = 1}, {.fd = 2, .events = POLLIN}};
    for (;;) {
        if (poll(watched, 3, -1) < 0) continue;
        if (watched[2].revents) {
            if (!drain(tail)) break;
            close(2);
            watched[2].fd = -1;
        } else if (watched[0].revents) {
            if (copy(tail, watched[2].fd >= 0) == 0) break;
        } else if (watched[1].revents) {
            tail->has_discarded = close_input();
            break;
        }
    }
    tail->copier_exits = true;
    _exit(0);
}

// The wrapper.

static void start_copier(struct capture *capture, int stream) {
    // Without a reader, the job's first write must fail.
    if (poll(&(struct pollfd){.fd = stream}, 1, 0) != 0) return;
    struct tail *tail =
        mmap(NULL, sizeof *tail, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int ends[2] = {-1, -1}, control[2] = {-1, -1};
    pid_t copier = -1;
    if (tail != MAP_FAILED && pipe2(ends, O_CLOEXEC) == 0 &&
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) == 0)
        copier = fork();
    if (copier == 0) run_copier(ends[0], stream, control[1], tail);
    close(ends[0]);
    close(control[1]);
    if (copier < 0) {
        close(ends[1]);
        close(control[0]);
        return;
    }
    *capture = (struct capture){.tail = tail, .copier = copier, .pipe = ends[1], .control = control[0]};
}

static bool is_writable(int stream, struct stat *status) {
    int flags = fcntl(stream, F_GETFL);
    return flags >= 0 && (flags & O_ACCMODE) != O_RDONLY && fstat(stream, status) == 0;
}

static void prepare(struct capture *capture, int stream, const struct stat *status) {
    bool is_null = S_ISCHR(status->st_mode) && status->st_rdev == makedev(1, 3);
    bool is_file = S_ISREG(status->st_mode);
    if (!is_file && !is_null && !S_ISFIFO(status->st_mode) && !S_ISSOCK(status->st_mode)) return;
    start_copier(capture, stream);
    capture->is_file = is_file;
    // A job that changes its user may open /dev/stderr again if it could without the copier.
    if (capture->pipe >= 0 && (status->st_mode & S_IWOTH)) fchmod(capture->pipe, 0622);
}

void daybook_output_prepare(char **arguments) {
    command_line = arguments;
    struct stat output, error;
    bool has_output = is_writable(1, &output), has_error = is_writable(2, &error);
    is_merged = has_output && has_error && output.st_dev == error.st_dev && output.st_ino == error.st_ino;
    if (has_output) prepare(&captures[0], 1, &output);
    if (has_error && !is_merged) prepare(&captures[1], 2, &error);
}

void daybook_output_redirect(void) {
    int error = captures[is_merged ? 0 : 1].pipe;
    if (captures[0].pipe >= 0) dup2(captures[0].pipe, 1);
    if (error >= 0) dup2(error, 2);
}

void daybook_output_close_pipes(void) {
    for (int i = 0; i < 2; i++) {
        close(captures[i].pipe);
        captures[i].pipe = -1;
    }
}

int daybook_output_drain(int index) {
    if (captures[index].control >= 0) shutdown(captures[index].control, SHUT_WR);
    return captures[index].control;
}

int daybook_output_was_discarded(int only_files) {
    for (int i = 0; i < 2; i++)
        if (captures[i].tail != NULL && captures[i].tail->has_discarded && (captures[i].is_file || !only_files))
            return 1;
    return 0;
}

size_t daybook_output_tail(int index, uint8_t *bytes, uint64_t *total) {
    const struct capture *capture = &captures[index];
    *total = 0;
    if (capture->tail == NULL) return 0;
    // Not every container has a first process that reaps orphans.
    if (capture->tail->copier_exits) waitpid(capture->copier, NULL, 0);
    *total = capture->tail->total;
    size_t count = *total < DAYBOOK_OUTPUT_BYTES ? (size_t)*total : DAYBOOK_OUTPUT_BYTES;
    for (size_t i = 0; i < count; i++)
        bytes[i] = capture->tail->ring[(*total - count + i) % DAYBOOK_OUTPUT_BYTES];
    return count;
}
