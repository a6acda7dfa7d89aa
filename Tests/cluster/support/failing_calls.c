// Loaded before the program by the tests: makes library calls fail as they do on unusual hosts, or crash.
//
// FAILING_CALLS names the faults. CRASH_TRIGGER is a file with the name of a thread and the suffix of a file
// name: while it exists, that thread crashes when it reads such a file. SCRYPT_LOG is a file that gets the
// cost and the salt of each password hash.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static int fails(const char *name) {
    const char *names = getenv("FAILING_CALLS");
    return names && strstr(names, name);
}

int EVP_PBE_scrypt(
    const char *password, size_t length, const unsigned char *salt, size_t salt_length, uint64_t n,
    uint64_t r, uint64_t p, uint64_t memory, unsigned char *key, size_t key_length) {
    if (fails("scrypt")) return 0;
    FILE *log = getenv("SCRYPT_LOG") ? fopen(getenv("SCRYPT_LOG"), "a") : NULL;
    if (log) {
        fprintf(log, "%lu %lu %lu ", n, r, p);
        for (size_t i = 0; i < salt_length; i++) fprintf(log, "%02x", salt[i]);
        fputc('\n', log);
        fclose(log);
    }
    return NEXT(EVP_PBE_scrypt)(password, length, salt, salt_length, n, r, p, memory, key, key_length);
}

EVP_PKEY *EVP_PKEY_new_raw_private_key(int type, ENGINE *engine, const unsigned char *key, size_t length) {
    return fails("ed25519") ? NULL : NEXT(EVP_PKEY_new_raw_private_key)(type, engine, key, length);
}

EVP_PKEY *EVP_PKEY_new_raw_public_key(int type, ENGINE *engine, const unsigned char *key, size_t length) {
    return fails("ed25519") ? NULL : NEXT(EVP_PKEY_new_raw_public_key)(type, engine, key, length);
}

int RAND_bytes(unsigned char *bytes, int count) {
    return fails("random") ? 0 : NEXT(RAND_bytes)(bytes, count);
}

// A seccomp filter, as in a container: the program makes this call without the C library's wrapper.
__attribute__((constructor)) static void refuse_epoll_pwait2(void) {
    if (!fails("epoll_pwait2")) return;
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_epoll_pwait2, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof steps / sizeof steps[0], steps};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program)) abort();
}

// As a kernel that was started with ipv6.disable=1.
int socket(int family, int type, int protocol) {
    if (family != AF_INET6 || !fails("ipv6")) return NEXT(socket)(family, type, protocol);
    errno = EAFNOSUPPORT;
    return -1;
}

// As a host with 32 cores.
int sched_getaffinity(pid_t process, size_t size, cpu_set_t *cores) {
    if (!fails("many_cores")) return NEXT(sched_getaffinity)(process, size, cores);
    CPU_ZERO_S(size, cores);
    for (int core = 0; core < 32; core++) CPU_SET_S(core, size, cores);
    return 0;
}

int symlink(const char *target, const char *path) {
    if (!fails("links")) return NEXT(symlink)(target, path);
    errno = EIO;
    return -1;
}

int link(const char *target, const char *path) {
    if (!fails("links")) return NEXT(link)(target, path);
    errno = EPERM;
    return -1;
}

int sync_file_range(int descriptor, off_t offset, off_t count, unsigned flags) {
    if (!fails("sync_file_range")) return NEXT(sync_file_range)(descriptor, offset, count, flags);
    errno = ENOSYS;
    return -1;
}

int fsync(int descriptor) {
    struct stat status;
    if (!fails("directory_sync") || fstat(descriptor, &status) < 0 || !S_ISDIR(status.st_mode))
        return NEXT(fsync)(descriptor);
    errno = EINVAL;
    return -1;
}

static int is_triggered(int descriptor) {
    const char *trigger = getenv("CRASH_TRIGGER");
    FILE *file = trigger ? fopen(trigger, "r") : NULL;
    if (!file) return 0;
    char wanted[16] = "", suffix[16] = "", thread[16] = "", link[32], path[4096] = "";
    int count = fscanf(file, "%15s %15s", wanted, suffix);
    fclose(file);
    prctl(PR_GET_NAME, thread);
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    return count == 2 && strcmp(wanted, thread) == 0 && readlink(link, path, sizeof path - 1) > 0
        && strstr(path, suffix);
}

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) {
    if (is_triggered(descriptor)) __builtin_trap();
    return NEXT(pread)(descriptor, bytes, count, offset);
}
