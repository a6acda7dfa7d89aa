#define _GNU_SOURCE
#include "clinux.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

_Static_assert(
    sizeof(struct sockaddr_storage) <= DAYBOOK_ADDRESS_BYTES, "an address does not fit");

int daybook_resolve(
    const char *host, const char *port, int numeric, uint8_t *addresses, uint32_t *lengths,
    int capacity) {
    // Without AI_ADDRCONFIG, which leaves out what a machine with loopback alone could reach.
    struct addrinfo hints = {
        .ai_family = AF_UNSPEC,
        .ai_socktype = SOCK_STREAM,
        .ai_flags = AI_NUMERICSERV | (numeric ? AI_NUMERICHOST : 0),
    };
    struct addrinfo *found = NULL;
    int code = getaddrinfo(host, port, &hints, &found);
    if (code != 0) return code;
    int count = 0;
    // IPv4 in front, because "localhost" is what a node listens on; else in the resolver's order.
    for (int others = 0; others < 2; others++) {
        for (struct addrinfo *next = found; next != NULL && count < capacity; next = next->ai_next) {
            if ((next->ai_family != AF_INET) != others) continue;
            memcpy(addresses + count * DAYBOOK_ADDRESS_BYTES, next->ai_addr, next->ai_addrlen);
            lengths[count++] = next->ai_addrlen;
        }
    }
    freeaddrinfo(found);
    return count;
}

void daybook_canonical_name(const char *host, char *text, size_t capacity) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_CANONNAME};
    struct addrinfo *found = NULL;
    text[0] = 0;
    if (getaddrinfo(host, NULL, &hints, &found) != 0) return;
    if (found->ai_canonname != NULL) snprintf(text, capacity, "%s", found->ai_canonname);
    freeaddrinfo(found);
}

// The services may not use netlink, which getifaddrs needs, and with ip_nonlocal_bind every bind
// succeeds. So this asks for a route, by connecting a UDP socket. No packet is sent.
int daybook_is_own_address(const uint8_t *address, uint32_t length) {
    struct sockaddr_in6 target = {0}, source = {0};
    socklen_t size = sizeof source;
    if (length > sizeof target) return 0;
    memcpy(&target, address, length);
    // Both families have the port at this offset.
    target.sin6_port = 0;
    int probe = socket(target.sin6_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (probe < 0) return 0;
    const struct sockaddr *name = (const struct sockaddr *)&target;
    // IPv4 has no route from a foreign source. IPv6 prefers the destination itself (RFC 6724, rule 1).
    int is_own = target.sin6_family == AF_INET
                     ? bind(probe, name, length) == 0 && connect(probe, name, length) == 0
                     : connect(probe, name, length) == 0 &&
                           getsockname(probe, (struct sockaddr *)&source, &size) == 0 &&
                           IN6_ARE_ADDR_EQUAL(&source.sin6_addr, &target.sin6_addr);
    close(probe);
    return is_own;
}

int daybook_is_name(int code) { return code == EAI_NONAME; }

const char *daybook_resolver_text(int code) { return gai_strerror(code); }

static int failed(int descriptor) {
    int code = errno;
    if (descriptor >= 0) close(descriptor);
    return -code;
}

static int make_socket(const uint8_t *address) {
    int family = ((const struct sockaddr *)address)->sa_family;
    return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static int without_delay(int descriptor) {
    int on = 1;
    return setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

int daybook_unacknowledged_bytes(int descriptor) {
    int count = 0;
    return ioctl(descriptor, SIOCOUTQ, &count) < 0 ? -errno : count;
}

int daybook_reset_at_close(int descriptor, int is_on) {
    struct linger linger = {.l_onoff = is_on, .l_linger = 0};
    return setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &linger, sizeof linger) < 0 ? -errno : 0;
}

int daybook_limit_silence(int descriptor, unsigned milliseconds) {
    return setsockopt(
               descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof milliseconds) < 0
        ? -errno
        : 0;
}

static int bind_and_listen(int descriptor, const uint8_t *address, uint32_t length, int backlog) {
    int on = 1;
    if (setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(descriptor, (const struct sockaddr *)address, length) < 0 ||
        listen(descriptor, backlog) < 0)
        return failed(descriptor);
    return descriptor;
}

int daybook_listen(const uint8_t *address, uint32_t length, int backlog) {
    int descriptor = make_socket(address);
    if (descriptor < 0) return failed(descriptor);
    return bind_and_listen(descriptor, address, length, backlog);
}

int daybook_listen_everywhere(const uint8_t *address, uint32_t length, int backlog) {
    struct sockaddr_in given;
    memcpy(&given, address, sizeof given);
    struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = given.sin_port};
    int descriptor = make_socket((const uint8_t *)&any);
    int off = 0;
    // net.ipv6.bindv6only may have changed the default.
    if (descriptor < 0 || setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) < 0) {
        if (descriptor >= 0) close(descriptor);
        return daybook_listen(address, length, backlog);
    }
    int result = bind_and_listen(descriptor, (const uint8_t *)&any, sizeof any, backlog);
    return result == -EADDRNOTAVAIL ? daybook_listen(address, length, backlog) : result;
}

int daybook_reserve_descriptors(int descriptor, int count) {
    int last = fcntl(descriptor, F_DUPFD_CLOEXEC, count - 1);
    if (last < 0) return -errno;
    close(last);
    return 0;
}

int daybook_limit_buffers(int listener, int received, int unsent) {
    if (setsockopt(listener, SOL_SOCKET, SO_RCVBUF, &received, sizeof received) < 0 ||
        setsockopt(listener, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent) < 0)
        return -errno;
    return 0;
}

int daybook_accept(int listener) {
    int descriptor = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor < 0) return -errno;
    if (without_delay(descriptor) < 0 && errno != EOPNOTSUPP) return failed(descriptor);
    return descriptor;
}

int daybook_connect(const uint8_t *address, uint32_t length) {
    int descriptor = make_socket(address);
    if (descriptor < 0) return failed(descriptor);
    if (without_delay(descriptor) < 0) return failed(descriptor);
    if (connect(descriptor, (const struct sockaddr *)address, length) < 0 &&
        errno != EINPROGRESS && errno != EINTR)
        return failed(descriptor);
    return descriptor;
}

int daybook_connect_result(int descriptor) {
    int code = 0;
    socklen_t size = sizeof code;
    if (getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &code, &size) < 0) return -errno;
    return -code;
}

int daybook_socket_pair(int descriptors[2]) {
    int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    return socketpair(AF_UNIX, type, 0, descriptors) < 0 ? -errno : 0;
}

long daybook_receive(int descriptor, void *buffer, size_t count) {
    for (;;) {
        ssize_t received = recv(descriptor, buffer, count, 0);
        if (received >= 0) return received;
        if (errno != EINTR) return -errno;
    }
}

long daybook_send(int descriptor, const void *buffer, size_t count) {
    for (;;) {
        ssize_t sent = send(descriptor, buffer, count, MSG_NOSIGNAL);
        if (sent >= 0) return sent;
        if (errno != EINTR) return -errno;
    }
}

int daybook_shutdown_write(int descriptor) {
    return shutdown(descriptor, SHUT_WR) < 0 ? -errno : 0;
}

int daybook_connection_is_over(int descriptor) {
    struct tcp_info info;
    socklen_t size = sizeof info;
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) < 0) return -errno;
    return info.tcpi_state == TCP_CLOSE;
}

int daybook_socket_name(int descriptor, int peer, char *text, size_t capacity) {
    struct sockaddr_storage address;
    socklen_t length = sizeof address;
    int code = peer ? getpeername(descriptor, (struct sockaddr *)&address, &length)
                    : getsockname(descriptor, (struct sockaddr *)&address, &length);
    if (code < 0) return -errno;
    // For a socket pair getnameinfo copies a path that nobody has set.
    if (address.ss_family != AF_INET && address.ss_family != AF_INET6) return -EAFNOSUPPORT;
    struct sockaddr_in6 six;
    memcpy(&six, &address, sizeof six);
    if (address.ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&six.sin6_addr)) {
        struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = six.sin6_port};
        memcpy(&four.sin_addr, six.sin6_addr.s6_addr + 12, sizeof four.sin_addr);
        memcpy(&address, &four, sizeof four);
        length = sizeof four;
    }
    char host[NI_MAXHOST], port[NI_MAXSERV];
    int flags = NI_NUMERICHOST | NI_NUMERICSERV;
    if (getnameinfo((struct sockaddr *)&address, length, host, sizeof host, port, sizeof port,
                    flags) != 0)
        return -EAFNOSUPPORT;
    const char *format = address.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s";
    int written = snprintf(text, capacity, format, host, port);
    return written < 0 || (size_t)written >= capacity ? -ENAMETOOLONG : 0;
}
