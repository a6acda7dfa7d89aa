#define _GNU_SOURCE
#include "csearch.h"

#include <string.h>

ptrdiff_t daybook_find(const void *bytes, size_t count, const void *needle, size_t needle_count) {
    if (needle_count == 0) return 0;
    if (count < needle_count) return -1;
    const char *found = memmem(bytes, count, needle, needle_count);
    return found == NULL ? -1 : found - (const char *)bytes;
}
