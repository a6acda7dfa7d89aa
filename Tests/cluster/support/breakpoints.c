// Loaded before the program: stops all its threads after each write to, or removal of, certain files.
//
// BREAKPOINT is a file with `write` or `remove` and a shell pattern for the file's name. Without that file
// nothing stops. A socket has the name `socket:[NUMBER]`.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fnmatch.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

__attribute__((constructor)) static void spare_children(void) { unsetenv("LD_PRELOAD"); }

static int is_breakpoint(const char *action, const char *path) {
    const char *control = getenv("BREAKPOINT"), *slash = strrchr(path, '/');
    FILE *file = control ? fopen(control, "re") : NULL;
    if (!file) return 0;
    char wanted[16], pattern[256];
    int count = fscanf(file, "%15s %255s", wanted, pattern);
    fclose(file);
    return count == 2 && strcmp(wanted, action) == 0 && fnmatch(pattern, slash ? slash + 1 : path, 0) == 0;
}

// One thread at a time, so that none stops for a breakpoint that was removed during another's stop.
static void stop_after(const char *action, const char *path) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    if (is_breakpoint(action, path)) raise(SIGSTOP);
    pthread_mutex_unlock(&lock);
}

static ssize_t after_write(int descriptor, ssize_t written) {
    if (written <= 0) return written;
    int code = errno;
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) > 0) stop_after("write", path);
    errno = code;
    return written;
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
    return after_write(descriptor, NEXT(write)(descriptor, bytes, count));
}

ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset) {
    return after_write(descriptor, NEXT(pwritev)(descriptor, parts, count, offset));
}

ssize_t send(int descriptor, const void *bytes, size_t count, int flags) {
    return after_write(descriptor, NEXT(send)(descriptor, bytes, count, flags));
}

int unlinkat(int directory, const char *name, int flags) {
    int result = NEXT(unlinkat)(directory, name, flags);
    if (result == 0) stop_after("remove", name);
    return result;
}
