#ifndef DAYBOOK_CICONV_H
#define DAYBOOK_CICONV_H

#include <errno.h>
#include <iconv.h>
#include <stddef.h>

/// Converts as much as there is room for, and moves both places behind it. Returns 0 when all input was
/// taken, else errno: E2BIG (no room), EILSEQ (no character) or EINVAL (the input ends within one).
static inline int daybook_convert(
    iconv_t conversion, const char *input, size_t *input_left, char *output, size_t *output_left) {
    char *from = (char *)input;
    return iconv(conversion, &from, input_left, &output, output_left) == (size_t)-1 ? errno : 0;
}

/// Ends a conversion: writes the character that some encodings hold back in case an accent follows.
/// Returns the bytes written.
static inline size_t daybook_flush_conversion(iconv_t conversion, char *output, size_t room) {
    size_t left = room;
    iconv(conversion, NULL, NULL, &output, &left);
    return room - left;
}

/// Whether iconv_open gave a conversion.
static inline int daybook_is_conversion(iconv_t conversion) { return conversion != (iconv_t)-1; }

#endif
