#include "csearch.h"

#include <string.h>

typedef uint8_t Bytes __attribute__((vector_size(16)));
typedef uint64_t Halves __attribute__((vector_size(16)));
typedef uint32_t Quarters __attribute__((vector_size(16)));

static inline Halves special(Bytes bytes, uint8_t other) {
    return (Halves)((bytes < 0x20) | (bytes == '"') | (bytes == other));
}

// Copies the bytes of one `Type` at `offset`, and gives their value.
#define COPY(Type, offset) ({                       \
    Type value;                                     \
    memcpy(&value, from + (offset), sizeof value);  \
    memcpy(to + (offset), &value, sizeof value);    \
    value;                                          \
})

// The last load overlaps the one before it, so that nothing outside the text is touched.
bool daybook_copy_plain(void *destination, const void *source, size_t count, uint8_t other) {
    uint8_t *to = destination;
    const uint8_t *from = source;
    Halves found = {0};
    if (count >= 16) {
        found = special(COPY(Bytes, count - 16), other);
        for (size_t offset = 0; offset < count - 16; offset += 16) found |= special(COPY(Bytes, offset), other);
    } else if (count >= 8) {
        found = special((Bytes)(Halves){COPY(uint64_t, 0), COPY(uint64_t, count - 8)}, other);
    } else if (count >= 4) {
        uint32_t first = COPY(uint32_t, 0), last = COPY(uint32_t, count - 4);
        found = special((Bytes)(Quarters){first, last, first, last}, other);
    } else {
        for (size_t offset = 0; offset < count; offset++) found |= special((Bytes){0} + COPY(uint8_t, offset), other);
    }
    return (found[0] | found[1]) == 0;
}

size_t daybook_find_below_16(const void *source, size_t count) {
    const uint8_t *from = source;
    size_t offset = 0;
    while (count >= 16 && offset < count) {
        if (offset > count - 16) offset = count - 16;
        Bytes bytes;
        memcpy(&bytes, from + offset, 16);
        Halves found = (Halves)(bytes < 16);
        if (found[0] | found[1]) break;
        offset += 16;
    }
    while (offset < count && from[offset] >= 16) offset++;
    return offset;
}
