#define _GNU_SOURCE
#include "clinux.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

int daybook_write_at(int descriptor, struct iovec *parts, int count, int64_t offset) {
    while (count > 0) {
        ssize_t written = pwritev(descriptor, parts, count, offset);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return -errno;
        size_t left = (size_t)written;
        size_t asked = 0;
        for (int i = 0; i < count; i++) asked += parts[i].iov_len;
        // Nothing taken of something offered would repeat for ever.
        if (left == 0 && asked > 0) return -EIO;
        offset += written;
        while (count > 0 && left >= parts->iov_len) {
            left -= parts->iov_len;
            parts++;
            count--;
        }
        if (count > 0) {
            parts->iov_base = (char *)parts->iov_base + left;
            parts->iov_len -= left;
        }
    }
    return 0;
}

static int write_back_error(void) {
    return errno == ENOSYS || errno == EOPNOTSUPP ? 0 : -errno;
}

int daybook_write_back(int descriptor, int64_t offset, int64_t end) {
    // A count of 0 would mean all that follows. These are hints, so a host may lack the call.
    if (end > offset
        && sync_file_range(descriptor, offset, end - offset, SYNC_FILE_RANGE_WRITE) < 0)
        return write_back_error();
    if (offset > 0 && sync_file_range(descriptor, 0, offset, SYNC_FILE_RANGE_WAIT_BEFORE) < 0)
        return write_back_error();
    return 0;
}

void *daybook_directory_open(int directory) {
    int copy = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (copy < 0) return NULL;
    DIR *stream = fdopendir(copy);
    if (stream == NULL) {
        int code = errno;
        close(copy);
        errno = code;
    }
    return stream;
}

int daybook_directory_next(void *stream, char *name, size_t capacity, int *is_regular) {
    for (;;) {
        errno = 0;
        struct dirent *entry = readdir(stream);
        if (entry == NULL) return -errno;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        size_t length = strlen(entry->d_name);
        if (length >= capacity) return -ENAMETOOLONG;
        memcpy(name, entry->d_name, length + 1);
        *is_regular = entry->d_type == DT_REG;
        if (entry->d_type == DT_UNKNOWN) {
            struct daybook_file_status status;
            int code = daybook_file_status_at(dirfd(stream), name, &status);
            if (code == -ENOENT) continue;
            if (code < 0) return code;
            *is_regular = (int)status.is_regular;
        }
        return 1;
    }
}

void daybook_directory_close(void *stream) { closedir(stream); }

static int convert(int result, const struct stat *from, struct daybook_file_status *status) {
    if (result < 0) return -errno;
    status->device = from->st_dev;
    status->inode = from->st_ino;
    status->byte_count = from->st_size;
    status->mode = from->st_mode & 07777;
    status->is_regular = S_ISREG(from->st_mode);
    status->link_count = from->st_nlink;
    status->owner = from->st_uid;
    return 0;
}

int daybook_file_status_at(int directory, const char *name, struct daybook_file_status *status) {
    // Once a file's times were asked for, Linux 6.13 and later give its next write a new timestamp,
    // which a synced write may have to store too. So this asks for none.
    const unsigned wanted =
        STATX_TYPE | STATX_MODE | STATX_NLINK | STATX_UID | STATX_INO | STATX_SIZE;
    int at = directory < 0 ? AT_FDCWD : directory;
    struct statx brief;
    int result = statx(at, name, AT_NO_AUTOMOUNT, wanted, &brief);
    if (result == 0 && (brief.stx_mask & wanted) == wanted) {
        struct stat known = {
            .st_dev = makedev(brief.stx_dev_major, brief.stx_dev_minor), .st_ino = brief.stx_ino,
            .st_size = (off_t)brief.stx_size, .st_mode = brief.stx_mode,
            .st_nlink = brief.stx_nlink, .st_uid = brief.stx_uid};
        return convert(0, &known, status);
    }
    if (result < 0 && errno == ENOENT) return -ENOENT;
    // Some sandboxes refuse statx.
    struct stat found;
    return convert(fstatat(at, name, &found, 0), &found, status);
}

int daybook_file_status_of(int descriptor, struct daybook_file_status *status) {
    struct stat found;
    return convert(fstat(descriptor, &found), &found, status);
}

int daybook_copy_file(int from, int to) {
    while (1) {
        ssize_t count = copy_file_range(from, NULL, to, NULL, 1 << 30, 0);
        if (count < 0 && errno == EINTR) continue;
        if (count <= 0) return count < 0 ? -errno : 0;
    }
}

int64_t daybook_file_system_type(const char *path) {
    struct statfs status;
    return statfs(path, &status) < 0 ? -errno : (int64_t)(uint32_t)status.f_type;
}

int daybook_room(int descriptor, struct daybook_room *room) {
    struct statvfs status;
    if (fstatvfs(descriptor, &status) < 0) return -errno;
    room->free_bytes = (uint64_t)status.f_bavail * status.f_frsize;
    room->free_files = status.f_files == 0 ? UINT64_MAX : (uint64_t)status.f_favail;
    room->total_bytes = (uint64_t)status.f_blocks * status.f_frsize;
    return 0;
}
