#define _GNU_SOURCE
#include "clinux.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static int argument_count;
static char **arguments;

// The C library calls this with what `main` gets. Swift's own `CommandLine` looks for the arguments on
// the stack, from /proc/self/maps and `environ`: there are none without /proc, or once a preloaded
// library has set a variable.
__attribute__((constructor)) static void keep_arguments(int count, char **values) {
    argument_count = count;
    arguments = values;
}

const char *daybook_argument(int position) {
    return position < argument_count ? arguments[position] : NULL;
}

const char *daybook_error_text(int code) {
    const char *text = strerrordesc_np(code);
    return text == NULL ? "unknown error" : text;
}

const char *daybook_error_name(int code) {
    const char *name = strerrorname_np(code);
    return name == NULL ? "E?" : name;
}

int64_t daybook_raise_file_limit(void) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0) return -errno;
    if (limit.rlim_cur != limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        if (setrlimit(RLIMIT_NOFILE, &limit) < 0) return -errno;
    }
    return limit.rlim_cur > INT64_MAX ? INT64_MAX : (int64_t)limit.rlim_cur;
}

int daybook_processor_count(void) {
    cpu_set_t allowed;
    if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) return CPU_COUNT(&allowed);
    long online = sysconf(_SC_NPROCESSORS_ONLN);
    return online < 1 ? 1 : (int)online;
}

int daybook_terminal_columns(int descriptor) {
    struct winsize size;
    if (ioctl(descriptor, TIOCGWINSZ, &size) < 0) return -errno;
    return size.ws_col;
}

void daybook_name_thread(const char *name) {
    char text[16];
    strncpy(text, name, sizeof text - 1);
    text[sizeof text - 1] = 0;
    pthread_setname_np(pthread_self(), text);
}

void daybook_lower_thread(void) {
    // Linux has a nice value for each thread, and takes a thread's number for a process's.
    setpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid), 10);
}

void daybook_shorten_time_slice(void) {
    id_t thread = (id_t)syscall(SYS_gettid);
    int nice = getpriority(PRIO_PROCESS, thread);
    // A policy or a higher priority that the administrator has set must reach new threads too.
    if (sched_getscheduler(0) != SCHED_OTHER || nice < 0) return;
    // The kernel's `sched_attr`, which older C libraries lack. Flag 1 keeps the slice from new threads.
    struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice;
        uint32_t priority;
        uint64_t runtime, deadline, period;
    } attributes = {.size = sizeof attributes, .flags = 1, .nice = nice, .runtime = 200000};
    syscall(SYS_sched_setattr, 0, &attributes, 0);
}

uint64_t daybook_clock(int which) {
    static const clockid_t clocks[] = {CLOCK_MONOTONIC, CLOCK_REALTIME, CLOCK_PROCESS_CPUTIME_ID};
    struct timespec now = {0, 0};
    clock_gettime(clocks[which], &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

const char *daybook_environment(size_t position) {
    // Walked from the start each time: the variables of one start are read once.
    for (size_t i = 0; environ != NULL && environ[i] != NULL; i++) {
        if (i == position) return environ[i];
    }
    return NULL;
}

int daybook_run_script(const char *script, const char *argument) {
    const char *words[] = {"bash", "-o", "pipefail", "-c", script, "daybook", argument, NULL};
    pid_t child;
    // The script must not inherit what daybook_signal_watch has blocked and ignored.
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    sigaddset(&signals, SIGPIPE);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int status = posix_spawnp(&child, words[0], NULL, &attributes, (char *const *)words, environ);
    posix_spawnattr_destroy(&attributes);
    if (status != 0) return -status;
    while (waitpid(child, &status, 0) < 0)
        if (errno != EINTR) return -errno;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int daybook_spawn_bound(const char *program, const char *words, int count, int added, const char *output) {
    const char *list[count + 1];
    for (int i = 0; i < count; i++, words += strlen(words) + 1) list[i] = words;
    list[count] = NULL;
    size_t total = 0, kept = 0;
    while (daybook_environment(total) != NULL) total++;
    const char *variables[total + added + 1];
    for (int i = 0; i < added; i++, words += strlen(words) + 1) variables[kept++] = words;
    for (size_t i = 0; i < total; i++) {
        if (strncmp(environ[i], "DAYBOOK_", 8) != 0 && strncmp(environ[i], "NOTIFY_SOCKET=", 14) != 0)
            variables[kept++] = environ[i];
    }
    variables[kept] = NULL;
    pid_t parent = getpid(), child = fork();
    if (child != 0) return child < 0 ? -errno : child;
    // The parent may have died before the request took effect.
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent || setsid() < 0) _exit(126);
    int input = open("/dev/null", O_RDONLY);
    int log = *output ? open(output, O_WRONLY | O_CREAT | O_APPEND, 0600) : 2;
    if (dup2(input, 0) < 0 || dup2(log, 1) < 0 || dup2(log, 2) < 0) _exit(126);
    execve(program, (char *const *)list, (char *const *)variables);
    // A rebuild has replaced the file.
    execve("/proc/self/exe", (char *const *)list, (char *const *)variables);
    _exit(127);
}
