// Loaded before the program by bad_blocks.py: gives files bad blocks, as a failing disk does.
//
// A block is bad while it holds the mark. Reading it fails with EIO. So does a write or a cut that covers
// only a part of it, because the kernel would have to read the rest.

#define _GNU_SOURCE
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { block_bytes = 4096 };
static const char mark[] = "\xfe" "bad block of a test\xfe";

static int is_bad(int file, off_t offset) {
    char found[sizeof mark - 1];
    int saved = errno;
    ssize_t count = syscall(SYS_pread64, file, found, sizeof found, offset - offset % block_bytes);
    errno = saved;
    // A file's last block may be shorter than the mark.
    return count >= 4 && memcmp(found, mark, count) == 0;
}

static int divides_bad_block(int file, off_t offset) { return offset % block_bytes && is_bad(file, offset); }

// How many of `count` bytes precede the first bad block. A negative offset stands for the file's position.
static size_t readable(int file, off_t offset, size_t count) {
    struct stat status;
    if (fstat(file, &status) < 0 || !S_ISREG(status.st_mode)) return count;
    if (offset < 0) offset = lseek(file, 0, SEEK_CUR);
    for (off_t at = offset; at < status.st_size && (size_t)(at - offset) < count; at += block_bytes - at % block_bytes)
        if (is_bad(file, at)) return at - offset;
    return count;
}

static int fail(void) {
    errno = EIO;
    return -1;
}

ssize_t read(int file, void *bytes, size_t count) {
    size_t good = readable(file, -1, count);
    return count && !good ? fail() : syscall(SYS_read, file, bytes, good);
}

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    size_t good = readable(file, offset, count);
    return count && !good ? fail() : syscall(SYS_pread64, file, bytes, good, offset);
}

ssize_t copy_file_range(int from, off64_t *offset, int to, off64_t *to_offset, size_t count, unsigned flags) {
    size_t good = readable(from, offset ? *offset : -1, count);
    return count && !good ? fail() : syscall(SYS_copy_file_range, from, offset, to, to_offset, good, flags);
}

ssize_t pwritev(int file, const struct iovec *parts, int count, off_t offset) {
    off_t end = offset;
    for (int part = 0; part < count; part++) end += parts[part].iov_len;
    if (divides_bad_block(file, offset) || divides_bad_block(file, end)) return fail();
    return syscall(SYS_pwritev, file, parts, count, offset, 0L);
}

int ftruncate(int file, off_t length) {
    return divides_bad_block(file, length) ? fail() : syscall(SYS_ftruncate, file, length);
}
