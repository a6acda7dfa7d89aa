// The one job of `daybook run`: a child that starts as this process did, and gets its signals.
// It stays in the wrapper's process group, so a terminal treats both as one job.

#define _GNU_SOURCE
#include "clinux.h"
#include "job_output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { HURRIED_MILLISECONDS = 2000 };

static const int forwarded[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM};

static char **arguments;
static sigset_t inherited_mask, inherited_ignored;
static pid_t job;
/// The job waits until `gate` is closed, and writes the errno of a failed exec to `exec_result`.
static int signals = -1, gate = -1, exec_result = -1;

// Runs before `main` installs any handler.
__attribute__((constructor)) static void keep_inherited_state(int count, char **values) {
    (void)count;
    arguments = values;
    sigprocmask(SIG_BLOCK, NULL, &inherited_mask);
    for (int number = 1; number < NSIG; number++) {
        struct sigaction action;
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
            sigaddset(&inherited_ignored, number);
    }
}

static bool was_ignored(int number) { return sigismember(&inherited_ignored, number) == 1; }

/// A descriptor that can be neither read nor written, and that no job inherits.
static int open_placeholder(void) { return open("/", O_PATH | O_CLOEXEC); }

void daybook_job_prepare(void) {
    for (int stream = 0; stream < 3; stream++)
        if (fcntl(stream, F_GETFD) < 0) open_placeholder();
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
}

int daybook_job_exec(int position) {
    for (int number = 1; number < NSIG; number++) signal(number, was_ignored(number) ? SIG_IGN : SIG_DFL);
    sigprocmask(SIG_SETMASK, &inherited_mask, NULL);
    execvp(arguments[position], arguments + position);
    return errno;
}

static _Noreturn void run_child(int position, const int gate_ends[2], int result) {
    close(gate_ends[1]);
    char byte;
    while (read(gate_ends[0], &byte, 1) < 0 && errno == EINTR) {}
    daybook_output_redirect();
    int code = daybook_job_exec(position);
    _exit(write(result, &code, sizeof code) < 0 || code != ENOENT ? 126 : 127);
}

/// The other end of a pipe must notice when the job closes its standard input or output.
static void give_up_streams(void) {
    int placeholder = open_placeholder();
    if (placeholder < 0) return;
    dup3(placeholder, 0, O_CLOEXEC);
    dup3(placeholder, 1, O_CLOEXEC);
    close(placeholder);
}

int daybook_job_fork(int position, int keeps_output) {
    sigset_t all, watched;
    sigfillset(&all);
    sigemptyset(&watched);
    sigaddset(&watched, SIGCHLD);
    for (size_t i = 0; i < sizeof forwarded / sizeof *forwarded; i++) sigaddset(&watched, forwarded[i]);
    int gate_ends[2], result_ends[2];
    signals = signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signals < 0 || pipe2(gate_ends, O_CLOEXEC) < 0 || pipe2(result_ends, O_CLOEXEC | O_NONBLOCK) < 0)
        return -errno;
    // If it is ignored, the kernel discards the exit status.
    signal(SIGCHLD, SIG_DFL);
    sigprocmask(SIG_SETMASK, &all, NULL);
    if (keeps_output) daybook_output_prepare(arguments);
    job = fork();
    if (job == 0) run_child(position, gate_ends, result_ends[1]);
    int code = errno;
    daybook_output_close_pipes();
    sigorset(&watched, &watched, &inherited_mask);
    sigprocmask(SIG_SETMASK, &watched, NULL);
    if (job < 0) return -code;
    close(gate_ends[0]);
    close(result_ends[1]);
    gate = gate_ends[1];
    exec_result = result_ends[0];
    give_up_streams();
    return job;
}

static bool next_signal(struct signalfd_siginfo *received) {
    return read(signals, received, sizeof *received) == (ssize_t)sizeof *received;
}

static bool asks_to_end(int number) {
    return (number == SIGTERM || number == SIGINT || number == SIGQUIT) && !was_ignored(number);
}

static bool needs_forwarding(const struct signalfd_siginfo *received) {
    int number = (int)received->ssi_signo;
    if (number == SIGCHLD) return false;
    // The job has signalled its own group.
    if (received->ssi_code != SI_KERNEL) return (pid_t)received->ssi_pid != job;
    // A terminal signals the whole group, but tells only the session's leader of a hangup.
    bool is_for_group = number == SIGINT || number == SIGQUIT || (number == SIGHUP && getsid(0) != getpid());
    return !is_for_group || getpgid(job) != getpgrp();
}

struct daybook_job_end daybook_job_run(void) {
    struct daybook_job_end end = {0};
    close(gate);
    int status = 0;
    for (bool has_ended = false; !has_ended;) {
        poll(&(struct pollfd){.fd = signals, .events = POLLIN}, 1, -1);
        struct signalfd_siginfo received;
        while (next_signal(&received)) {
            end.was_asked_to_end |= asks_to_end((int)received.ssi_signo);
            if (needs_forwarding(&received)) kill(job, (int)received.ssi_signo);
        }
        // Any child: the first process of a container also gets the orphans.
        pid_t child;
        while (!has_ended && (child = waitpid(-1, &status, WNOHANG)) > 0) has_ended = child == job;
    }
    // What was sent to the whole group was meant for the job, and must not cut the recording short.
    for (struct signalfd_siginfo received; next_signal(&received);)
        end.was_asked_to_end |= asks_to_end((int)received.ssi_signo);
    if (read(exec_result, &end.exec_error, sizeof end.exec_error) <= 0) end.exec_error = 0;
    if (WIFSIGNALED(status)) end.signal = WTERMSIG(status);
    else end.exit_code = WEXITSTATUS(status);
    return end;
}

void daybook_job_await(int descriptor, int milliseconds) {
    // A signal does not end the wait at once: `timeout` sends two, and the second can come after the job.
    static bool is_hurried;
    int64_t deadline = milliseconds < 0 ? INT64_MAX : (int64_t)(daybook_clock(0) / 1000000) + milliseconds;
    for (;;) {
        int64_t now = (int64_t)(daybook_clock(0) / 1000000);
        if (is_hurried && deadline > now + HURRIED_MILLISECONDS) deadline = now + HURRIED_MILLISECONDS;
        if (deadline <= now) return;
        struct pollfd watched[] = {{.fd = descriptor, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
        poll(watched, 2, deadline == INT64_MAX ? -1 : (int)(deadline - now));
        if (watched[0].revents) return;
        for (struct signalfd_siginfo received; next_signal(&received);)
            is_hurried |= asks_to_end((int)received.ssi_signo);
    }
}

void daybook_end_by_signal(int number) {
    // A core file of the wrapper would replace the job's.
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    prctl(PR_SET_DUMPABLE, 0);
    signal(number, SIG_DFL);
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, number);
    sigprocmask(SIG_UNBLOCK, &only, NULL);
    raise(number);
}

const char *daybook_signal_name(int number) { return sigabbrev_np(number); }

uint64_t daybook_boot_clock(void) {
    struct timespec now = {0, 0};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}
