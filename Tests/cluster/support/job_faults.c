// Loaded before `daybook run`. JOB_FAULT names what goes wrong on its host.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static int has(const char *fault) {
    const char *chosen = getenv("JOB_FAULT");
    return chosen != NULL && strcmp(chosen, fault) == 0;
}

// With the fault `three-addresses`, every name means 127.0.0.3, 127.0.0.2 and 127.0.0.1.
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **found) {
    while (has("resolver") && !(hints->ai_flags & AI_NUMERICHOST)) pause();
    if (has("three-addresses") && !(hints->ai_flags & AI_NUMERICHOST)) {
        return NEXT(getaddrinfo)("127.0.0.3", port, hints, found) ||
               NEXT(getaddrinfo)("127.0.0.2", port, hints, &(*found)->ai_next) ||
               NEXT(getaddrinfo)("127.0.0.1", port, hints, &(*found)->ai_next->ai_next);
    }
    return NEXT(getaddrinfo)(host, port, hints, found);
}

pid_t fork(void) {
    if (!has("fork")) return NEXT(fork)();
    errno = EAGAIN;
    return -1;
}

// Goes back a day once the file `clock-set-back` exists. The fault `past` is 30 hours back.
int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = NEXT(clock_gettime)(clock, time);
    if (clock == CLOCK_REALTIME && has("clock") && access("clock-set-back", F_OK) == 0) time->tv_sec -= 86400;
    if (clock == CLOCK_REALTIME && has("past")) time->tv_sec -= 30 * 3600;
    return result;
}

// The fault `kill-N` kills the process before the Nth of these calls.
static void count_call(void) {
    static _Atomic int calls;
    const char *fault = getenv("JOB_FAULT");
    if (fault != NULL && strncmp(fault, "kill-", 5) == 0 && ++calls == atoi(fault + 5)) raise(SIGKILL);
}

int fsync(int descriptor) {
    while (has("disk")) pause();
    count_call();
    return NEXT(fsync)(descriptor);
}

int ftruncate(int descriptor, off_t size) {
    count_call();
    return NEXT(ftruncate)(descriptor, size);
}

int rename(const char *from, const char *to) {
    count_call();
    return NEXT(rename)(from, to);
}

int unlink(const char *path) {
    count_call();
    return NEXT(unlink)(path);
}
