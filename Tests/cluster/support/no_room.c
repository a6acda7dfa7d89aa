// Loaded before a node: it has no room to make the outputs of compactions, and segments that it fetches
// are written as zeros. So it never gets the outputs, and goes on running.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

// The name of an output has a generation after its first index.
static int is_output(const char *name, const char *suffix) {
    unsigned long index, generation;
    char rest[32];
    return sscanf(name, "%20lu.%lu.%31s", &index, &generation, rest) == 3 && strcmp(rest, suffix) == 0;
}

int openat(int directory, const char *name, int flags, ...) {
    if (!(flags & O_CREAT)) return NEXT(openat)(directory, name, flags);
    if (is_output(name, "segment") || is_output(name, "segment.new")) {
        errno = ENOSPC;
        return -1;
    }
    va_list arguments;
    va_start(arguments, flags);
    int mode = va_arg(arguments, int);
    va_end(arguments);
    return NEXT(openat)(directory, name, flags, mode);
}

ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    const char *name = readlink(link, path, sizeof path - 1) > 0 ? strrchr(path, '/') : NULL;
    if (!name || !is_output(name + 1, "segment.fetched")) return NEXT(pwritev)(descriptor, parts, count, offset);
    size_t length = 0;
    for (int i = 0; i < count; i++) length += parts[i].iov_len;
    void *zeros = calloc(length + 1, 1);
    ssize_t written = pwrite(descriptor, zeros, length, offset);
    free(zeros);
    return written;
}
