#define _GNU_SOURCE
#include "clinux.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

typedef union {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
} control_buffer;

static int close_with(int descriptor, int code) {
    close(descriptor);
    return -code;
}

static int is_trusted_peer(int descriptor, int file) {
    struct ucred peer;
    socklen_t size = sizeof peer;
    struct stat status;
    return getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
        fstat(file, &status) == 0 &&
        (peer.uid == 0 || peer.uid == status.st_uid || peer.uid == geteuid());
}

int daybook_owner_socket(int file, int listens) {
    struct stat status;
    if (fstat(file, &status) < 0) return -errno;
    // The leading zero byte makes the name abstract.
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int count = snprintf(
        address.sun_path + 1, sizeof address.sun_path - 1, "daybook/%ju/%ju",
        (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + count);
    int descriptor = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    if (listens) {
        if (bind(descriptor, (struct sockaddr *)&address, length) < 0 || listen(descriptor, 16) < 0)
            return close_with(descriptor, errno);
        return descriptor;
    }
    if (connect(descriptor, (struct sockaddr *)&address, length) < 0)
        return close_with(descriptor, errno);
    return is_trusted_peer(descriptor, file) ? descriptor : close_with(descriptor, EADDRINUSE);
}

long daybook_owner_send(int descriptor, int file, const uint8_t *bytes, size_t count) {
    control_buffer control;
    memset(&control, 0, sizeof control);
    struct iovec part = {.iov_base = (void *)bytes, .iov_len = count};
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    control.header.cmsg_len = CMSG_LEN(sizeof file);
    memcpy(CMSG_DATA(&control.header), &file, sizeof file);
    ssize_t sent = sendmsg(descriptor, &message, MSG_NOSIGNAL);
    return sent < 0 ? -errno : sent;
}

static int is_writable_copy(int given, int file) {
    struct stat one, other;
    return (fcntl(given, F_GETFL) & O_ACCMODE) == O_RDWR && fstat(given, &one) == 0 &&
        fstat(file, &other) == 0 && one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

long daybook_owner_receive(int descriptor, int file, uint8_t *bytes, size_t capacity) {
    // The user is checked first: a stranger's descriptor, as of FUSE, could block fstat.
    if (!is_trusted_peer(descriptor, file)) return -EACCES;
    control_buffer control;
    struct iovec part = {.iov_base = bytes, .iov_len = capacity};
    // There is room for exactly one descriptor. The kernel closes any others.
    struct msghdr message = {
        .msg_iov = &part, .msg_iovlen = 1, .msg_control = &control,
        .msg_controllen = CMSG_LEN(sizeof(int))};
    ssize_t count = recvmsg(descriptor, &message, MSG_CMSG_CLOEXEC);
    if (count < 0) return -errno;
    struct cmsghdr *header = CMSG_FIRSTHDR(&message);
    if (header == NULL || header->cmsg_type != SCM_RIGHTS || header->cmsg_len != CMSG_LEN(sizeof(int)))
        return -EACCES;
    int given;
    memcpy(&given, CMSG_DATA(header), sizeof given);
    int is_owner = is_writable_copy(given, file);
    close(given);
    return is_owner ? count : -EACCES;
}
