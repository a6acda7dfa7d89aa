// Loaded before a node: one bit of one write of a new segment reaches the disk flipped.
//
// BAD_WRITE is the number of that write, from 1, among the writes of outputs and of compressed segments.
// BAD_WRITE_BYTE chooses the byte. The file BAD_WRITE_MARK is created when it happens. With BAD_WRITE_CACHED,
// reads return the right bytes until the file is dropped from the page cache, as after a fault of the disk.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static atomic_int write_count;
static off_t bad_offset;
// The inode whose bit is not flipped yet; 0 for none.
static _Atomic ino_t cached;

static int is_new_segment(int descriptor) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) < 0) return 0;
    return !fnmatch("*/0*[0-9].[1-9]*.segment", path, 0) || !fnmatch("*/0*.segment.new", path, 0);
}

static ino_t inode(int descriptor) {
    struct stat status;
    return fstat(descriptor, &status) ? 0 : status.st_ino;
}

static void flip(int descriptor) {
    char byte;
    if (pread(descriptor, &byte, 1, bad_offset) != 1) abort();
    byte ^= 1 << (bad_offset % 8);
    if (pwrite(descriptor, &byte, 1, bad_offset) != 1) abort();
    close(creat(getenv("BAD_WRITE_MARK"), 0600));
}

ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset) {
    ssize_t written = NEXT(pwritev)(descriptor, parts, count, offset);
    if (written <= 0 || !is_new_segment(descriptor) || ++write_count != atoi(getenv("BAD_WRITE"))) return written;
    bad_offset = offset + atol(getenv("BAD_WRITE_BYTE")) % written;
    if (getenv("BAD_WRITE_CACHED"))
        cached = inode(descriptor);
    else
        flip(descriptor);
    return written;
}

int posix_fadvise(int descriptor, off_t offset, off_t length, int advice) {
    ino_t dropped = inode(descriptor);
    if (advice == POSIX_FADV_DONTNEED && atomic_compare_exchange_strong(&cached, &dropped, 0)) flip(descriptor);
    return NEXT(posix_fadvise)(descriptor, offset, length, advice);
}
