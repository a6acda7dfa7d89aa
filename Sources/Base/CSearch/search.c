#define _GNU_SOURCE
#include "csearch.h"

#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "numbers are read in place");

ptrdiff_t daybook_find(const void *bytes, size_t count, const void *needle, size_t needle_count) {
    if (needle_count == 0) return 0;
    if (count < needle_count) return -1;
    const char *found = memmem(bytes, count, needle, needle_count);
    return found == NULL ? -1 : found - (const char *)bytes;
}

size_t daybook_find_byte(const void *bytes, size_t count, uint8_t byte) {
    const char *found = count == 0 ? NULL : memchr(bytes, byte, count);
    return found == NULL ? count : (size_t)(found - (const char *)bytes);
}

bool daybook_equal(const void *left, const void *right, size_t count) {
    return count == 0 || memcmp(left, right, count) == 0;
}

#define INTERLEAVE(Number)                                                   \
    for (size_t row = 0; row < count; row++) {                               \
        Number number = 0;                                                   \
        for (size_t plane = 0; plane < sizeof number; plane++)               \
            number |= (Number)planes[plane * count + row] << 8 * plane;      \
        memcpy(numbers + row * sizeof number, &number, sizeof number);       \
    }

void daybook_interleave(
    const uint8_t *restrict planes, size_t count, size_t width, uint8_t *restrict numbers) {
    switch (width) {
    case 1: INTERLEAVE(uint8_t) break;
    case 2: INTERLEAVE(uint16_t) break;
    case 4: INTERLEAVE(uint32_t) break;
    case 8: INTERLEAVE(uint64_t) break;
    }
}

#define COMPARE(Number)                                                      \
    for (size_t bit = 0; bit < 64; bit++) {                                  \
        Number number;                                                       \
        memcpy(&number, numbers + (64 * index + bit) * sizeof number, sizeof number); \
        hits[bit] = (Number)(number - (Number)low) <= (Number)(high - low);  \
    }

void daybook_select(
    const uint8_t *numbers, size_t width, uint64_t low, uint64_t high, uint64_t *words,
    size_t word_count) {
    for (size_t index = 0; index < word_count; index++) {
        if (words[index] == 0) continue;
        uint8_t hits[64];
        switch (width) {
        case 1: COMPARE(uint8_t) break;
        case 2: COMPARE(uint16_t) break;
        case 4: COMPARE(uint32_t) break;
        default: COMPARE(uint64_t) break;
        }
        uint64_t found = 0;
        for (size_t byte = 0; byte < 8; byte++) {
            uint64_t eight;
            memcpy(&eight, hits + 8 * byte, 8);
            // The product has the lowest bits of all eight bytes in its highest byte.
            found |= eight * 0x0102040810204080 >> 56 << 8 * byte;
        }
        words[index] &= found;
    }
}
