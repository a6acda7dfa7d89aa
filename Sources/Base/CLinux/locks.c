#define _GNU_SOURCE
#include "clinux.h"

#include <errno.h>
#include <fcntl.h>

int daybook_lock_byte(int descriptor, int offset, int waits) {
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1};
    while (fcntl(descriptor, waits ? F_OFD_SETLKW : F_OFD_SETLK, &lock) < 0) {
        if (errno == EAGAIN || errno == EACCES) return 0;
        if (errno != EINTR) return -errno;
    }
    return 1;
}

int daybook_byte_is_locked(int descriptor, int offset) {
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = offset, .l_len = 1};
    if (fcntl(descriptor, F_OFD_GETLK, &lock) < 0) return -errno;
    return lock.l_type != F_UNLCK;
}
