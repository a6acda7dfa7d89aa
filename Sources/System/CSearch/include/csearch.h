#ifndef DAYBOOK_CSEARCH_H
#define DAYBOOK_CSEARCH_H

#include <stddef.h>

/// The offset of the first occurrence of `needle` in `bytes`, or -1.
ptrdiff_t daybook_find(const void *bytes, size_t count, const void *needle, size_t needle_count);

#endif
