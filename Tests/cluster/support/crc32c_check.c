// Compares CRC-32C with the portable code, for every length and alignment and in two parts.
#include <stdio.h>

#include "cchecksum.h"

int main(void) {
    static uint8_t bytes[1024];
    uint32_t state = 1;
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)((state = state * 69069 + 1) >> 24);
    for (size_t start = 0; start < 9; start++) {
        for (size_t count = 0; start + count <= sizeof bytes; count++) {
            const uint8_t *first = bytes + start;
            uint32_t head = daybook_crc32c(0, first, count / 3);
            uint32_t whole = daybook_crc32c(head, first + count / 3, count - count / 3);
            if (whole != daybook_crc32c_portable(0, first, count)) return 1;
        }
    }
    printf("%08x\n", daybook_crc32c(0, "123456789", 9));
    return 0;
}
