#ifndef DAYBOOK_CSEARCH_H
#define DAYBOOK_CSEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// The offset of the first occurrence of `needle` in `bytes`, or -1.
ptrdiff_t daybook_find(const void *bytes, size_t count, const void *needle, size_t needle_count);

// Loops that the C compiler turns into vector instructions. A width is 1, 2, 4 or 8 bytes.

/// Writes `count` numbers, whose bytes `planes` has in `width` runs of `count`.
void daybook_interleave(const uint8_t *planes, size_t count, size_t width, uint8_t *numbers);

/// Clears the bit of each number that is not in `low...high`. `numbers` has 64 for each word.
void daybook_select(
    const uint8_t *numbers, size_t width, uint64_t low, uint64_t high, uint64_t *words,
    size_t word_count);

/// The offset of the first `byte`, or `count`.
size_t daybook_find_byte(const void *bytes, size_t count, uint8_t byte);

/// The offset of the first byte below 16, or `count`.
size_t daybook_find_below_16(const void *source, size_t count);

bool daybook_equal(const void *left, const void *right, size_t count);

/// Copies a text. Returns false if it has a control character, a quote or the byte `other`.
bool daybook_copy_plain(void *destination, const void *source, size_t count, uint8_t other);

#endif
