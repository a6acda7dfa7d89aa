// Preloaded, it kills a program after each rename and before each script, the first time that it gets there.
// The directory /tmp/steps, which all users must be able to write, remembers the steps across runs.
#define _GNU_SOURCE
#include <ctype.h>
#include <dlfcn.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

__attribute__((constructor)) static void spare_children(void) { unsetenv("LD_PRELOAD"); }

static void step(const char *name) {
    char path[200] = "/tmp/steps/";
    // Names that differ only in a number are one step.
    for (size_t end = sizeof "/tmp/steps"; *name && end < sizeof path - 1; name++)
        if (isalpha((unsigned char)*name)) path[end++] = *name;
    if (mkdir(path, 0700) == 0) raise(SIGKILL);
}

int rename(const char *from, const char *to) {
    int result = ((__typeof__(rename) *)dlsym(RTLD_NEXT, "rename"))(from, to);
    if (result == 0) step(to);
    return result;
}

int posix_spawnp(pid_t *child, const char *file, const posix_spawn_file_actions_t *actions,
                 const posix_spawnattr_t *attributes, char *const words[], char *const variables[]) {
    size_t last = 0;
    while (words[last + 1]) last++;
    step(words[last]);
    __typeof__(posix_spawnp) *spawn = dlsym(RTLD_NEXT, "posix_spawnp");
    return spawn(child, file, actions, attributes, words, variables);
}
