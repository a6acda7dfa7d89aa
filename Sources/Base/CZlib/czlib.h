#ifndef DAYBOOK_CZLIB_H
#define DAYBOOK_CZLIB_H

#include <zlib.h>

// Macros as functions, for Swift sees constants only. 16 more than the window's bits: gzip.

static inline int daybook_inflate_init(z_stream *stream) { return inflateInit2(stream, 15 + 16); }

/// `window` and `memory` are the logarithms that zlib asks for.
static inline int daybook_deflate_init(z_stream *stream, int level, int window, int memory) {
    return deflateInit2(stream, level, Z_DEFLATED, window + 16, memory, Z_DEFAULT_STRATEGY);
}

#endif
