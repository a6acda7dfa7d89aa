#define _GNU_SOURCE
#include "clinux.h"

#include <errno.h>
#include <inttypes.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

// A fatal signal leaves one log line with the source location, and then ends the process as it would have.

// GCC's libbacktrace, which is safe in signal handlers. Its header lies where only GCC looks.
struct backtrace_state;
typedef void (*backtrace_error)(void *data, const char *message, int code);
typedef int (*backtrace_frame)(void *data, uintptr_t pc, const char *file, int line, const char *function);
struct backtrace_state *backtrace_create_state(const char *path, int threaded, backtrace_error, void *data);
int backtrace_full(struct backtrace_state *, int skip, backtrace_frame, backtrace_error, void *data);

enum {
    SIGNAL_STACK_BYTES = 256 * 1024,
    // The crash site and its callers.
    LOCATION_LIMIT = 8,
    // A stack that overflowed has far more.
    FRAME_LIMIT = 200,
    // For the hook, and again for the report.
    TIMEOUT_SECONDS = 10,
    STDERR_TIMEOUT_MILLISECONDS = 500,
    // After a hook: for other threads to send what it queued, and for peers to read that before the
    // connection is reset.
    LINGER_MILLISECONDS = 500,
};

struct text {
    char bytes[1024];
    size_t count;
};

struct report {
    int signal;
    uintptr_t pc;
    char thread[16];
    uint64_t tag;
    bool is_traced, has_reached_pc, is_written;
    int frame_count, location_count;
    struct text why, location, callers;
};

static char version[96];
static uintptr_t load_address;
static pthread_key_t signal_stack_key;
static atomic_bool is_installed;
static atomic_flag is_reporting = ATOMIC_FLAG_INIT;
static struct report report;

static _Thread_local bool is_reporter;
static _Thread_local volatile uint64_t thread_tag;
static _Thread_local void (*thread_hook)(uint64_t tag, void *context);
static _Thread_local void *thread_hook_context;

/// Appends what fits.
__attribute__((format(printf, 2, 3))) static void append(struct text *text, const char *format, ...) {
    size_t room = sizeof text->bytes - text->count;
    va_list arguments;
    va_start(arguments, format);
    int count = vsnprintf(text->bytes + text->count, room, format, arguments);
    va_end(arguments);
    if (count > 0) text->count += (size_t)count < room ? (size_t)count : room - 1;
}

/// The path below the package's `Sources`; NULL for any other file.
static const char *source_path(const char *file) {
    static const char folder[] = "Sources/";
    const char *path = NULL;
    for (const char *rest = file; rest && (rest = strstr(rest, folder)); rest++)
        path = rest + sizeof folder - 1;
    return path;
}

static int add_frame(void *unused, uintptr_t pc, const char *file, int line, const char *function) {
    (void)unused;
    if (++report.frame_count > FRAME_LIMIT) return 1;
    if (pc == report.pc) report.has_reached_pc = true;
    if (!report.has_reached_pc) return 0;
    // Optimised Swift keeps the reason of a trap as the name of an inlined function.
    static const char failure[] = "Swift runtime failure: ";
    if (function && !report.why.count && strncmp(function, failure, sizeof failure - 1) == 0)
        append(&report.why, "%.200s", function + sizeof failure - 1);
    const char *path = source_path(file);
    if (!path) return 0;
    struct text *text = report.location_count == 0 ? &report.location : &report.callers;
    // Line 0: the compiler merged several lines into this instruction.
    append(text, line > 0 ? "%s%.70s:%d" : "%s%.70s", text->count ? " " : "", path, line);
    return ++report.location_count == LOCATION_LIMIT;
}

static void ignore_error(void *unused, const char *message, int code) {
    (void)unused, (void)message, (void)code;
}

/// One line in the format of the servers' log.
static void write_report(void) {
    if (report.is_written) return;
    report.is_written = true;
    struct timespec now;
    struct tm time;
    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &time);
    struct text line = {.count = 0};
    append(
        &line, "%04d-%02d-%02dT%02d:%02d:%02d.%06ldZ level=error from=process event=crashed",
        time.tm_year + 1900, time.tm_mon + 1, time.tm_mday, time.tm_hour, time.tm_min, time.tm_sec,
        now.tv_nsec / 1000);
    append(&line, " signal=SIG%s thread=%s", sigabbrev_np(report.signal), report.thread);
    append(&line, " at=%s", report.location.count ? report.location.bytes : "unknown");
    for (char *quote; (quote = strchr(report.why.bytes, '"'));) *quote = '\'';
    if (report.why.count) append(&line, " why=\"%s\"", report.why.bytes);
    if (report.callers.count) append(&line, " callers=\"%s\"", report.callers.bytes);
    append(&line, " address=0x%" PRIxPTR " version=%s", report.pc - load_address, version);
    line.bytes[line.count++] = '\n';
    struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&output, 1, STDERR_TIMEOUT_MILLISECONDS) != 1) return;
    while (write(STDERR_FILENO, line.bytes, line.count) < 0 && errno == EINTR) {}
}

/// Does what is left of the report. It is entered again if a step crashes or times out.
static _Noreturn void finish(void) {
    alarm(TIMEOUT_SECONDS);
    if (!report.is_traced) {
        report.is_traced = true;
        struct backtrace_state *state = backtrace_create_state(NULL, 0, ignore_error, NULL);
        if (state) backtrace_full(state, 0, add_frame, ignore_error, NULL);
    }
    write_report();
    if (thread_hook && report.tag) poll(NULL, 0, LINGER_MILLISECONDS);
    signal(report.signal, SIG_DFL);
    raise(report.signal);
    _exit(128 + report.signal);
}

static void time_out(int number) {
    (void)number;
    finish();
}

static uintptr_t program_counter(const ucontext_t *context) {
#if defined(__x86_64__)
    return (uintptr_t)context->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    return (uintptr_t)context->uc_mcontext.pc;
#else
    (void)context;
    return 0;
#endif
}

static void handle(int number, siginfo_t *information, void *context) {
    (void)information;
    // The report or the hook has crashed too.
    if (is_reporter) finish();
    if (atomic_flag_test_and_set(&is_reporting))
        for (;;) pause();
    is_reporter = true;
    report.signal = number;
    report.pc = program_counter(context);
    report.tag = thread_tag;
    prctl(PR_GET_NAME, report.thread);
    signal(SIGPIPE, SIG_IGN);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = time_out, .sa_flags = SA_NODEFER}, NULL);
    alarm(TIMEOUT_SECONDS);
    // First, because reading the line tables can take longer than an election.
    if (thread_hook && report.tag) thread_hook(report.tag, thread_hook_context);
    finish();
}

static void free_signal_stack(void *stack) {
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    munmap(stack, SIGNAL_STACK_BYTES);
}

void daybook_crash_prepare_thread(void) {
    if (!is_installed) return;
    void *stack = mmap(
        NULL, SIGNAL_STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    // Without it every crash but a stack overflow is still reported.
    if (stack == MAP_FAILED) return;
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = SIGNAL_STACK_BYTES}, NULL);
    pthread_setspecific(signal_stack_key, stack);
}

static int note_load_address(struct dl_phdr_info *program, size_t size, void *unused) {
    (void)size, (void)unused;
    load_address = program->dlpi_addr;
    return 1;
}

void daybook_crash_install(const char *version_text) {
    snprintf(version, sizeof version, "%s", version_text);
    dl_iterate_phdr(note_load_address, NULL);
    is_installed = pthread_key_create(&signal_stack_key, free_signal_stack) == 0;
    daybook_crash_prepare_thread();
    static const int numbers[] = {SIGILL, SIGTRAP, SIGSEGV, SIGBUS, SIGFPE, SIGABRT};
    struct sigaction action = {.sa_sigaction = handle, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sigaction(numbers[i], &action, NULL);
}

void daybook_crash_set_tag(uint64_t tag) { thread_tag = tag; }

void daybook_crash_set_hook(void (*hook)(uint64_t tag, void *context), void *context) {
    thread_hook = hook;
    thread_hook_context = context;
}
