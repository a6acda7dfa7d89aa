#include "cchecksum.h"

#include <string.h>

// The reflected Castagnoli polynomial.
static const uint32_t polynomial = 0x82F63B78u;

static uint32_t table[256];

__attribute__((constructor)) static void fill_table(void) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t value = byte;
        for (int bit = 0; bit < 8; bit++) {
            value = (value >> 1) ^ ((value & 1) ? polynomial : 0);
        }
        table[byte] = value;
    }
}

uint32_t daybook_crc32c_portable(uint32_t checksum, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    uint32_t value = ~checksum;
    while (count-- > 0) {
        value = table[(value ^ *next++) & 0xFF] ^ (value >> 8);
    }
    return ~value;
}

#if defined(__x86_64__)

#include <immintrin.h>

#define CRC_NI __attribute__((target("sse4.2,pclmul")))

// One instruction takes 8 bytes and can begin every cycle, but the next one of the same checksum
// waits three cycles for it. So three lanes of this many bytes go side by side.
enum { lane_bytes = 256 };

// What moves a checksum over the bytes of one lane and of two: x^(8n - 33) modulo the polynomial.
// The 33 are what the product of two reflected words and the instruction behind it add.
static uint64_t over_one_lane, over_two_lanes;

static uint64_t power_of_x(int exponent) {
    uint32_t value = 0x80000000u;
    while (exponent-- > 0) value = (value >> 1) ^ ((value & 1) ? polynomial : 0);
    return value;
}

__attribute__((constructor)) static void fill_lane_constants(void) {
    over_one_lane = power_of_x(8 * lane_bytes - 33);
    over_two_lanes = power_of_x(16 * lane_bytes - 33);
}

static uint64_t word_at(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, 8);
    return word;
}

CRC_NI static uint64_t moved(uint64_t value, uint64_t distance) {
    const __m128i product = _mm_clmulepi64_si128(
        _mm_cvtsi64_si128((int64_t)value), _mm_cvtsi64_si128((int64_t)distance), 0);
    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

CRC_NI static uint32_t crc32c_by_instruction(uint32_t checksum, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    uint64_t value = (uint32_t)~checksum;
    while (count >= 3 * lane_bytes) {
        uint64_t second = 0, third = 0;
        for (int place = 0; place < lane_bytes; place += 8) {
            value = _mm_crc32_u64(value, word_at(next + place));
            second = _mm_crc32_u64(second, word_at(next + lane_bytes + place));
            third = _mm_crc32_u64(third, word_at(next + 2 * lane_bytes + place));
        }
        value = moved(value, over_two_lanes) ^ moved(second, over_one_lane) ^ third;
        next += 3 * lane_bytes;
        count -= 3 * lane_bytes;
    }
    while (count >= 8) {
        value = _mm_crc32_u64(value, word_at(next));
        next += 8;
        count -= 8;
    }
    uint32_t rest = (uint32_t)value;
    while (count-- > 0) rest = _mm_crc32_u8(rest, *next++);
    return ~rest;
}

uint32_t daybook_crc32c(uint32_t checksum, const void *bytes, size_t count) {
    return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul")
        ? crc32c_by_instruction(checksum, bytes, count)
        : daybook_crc32c_portable(checksum, bytes, count);
}

#elif defined(__aarch64__)

#include <sys/auxv.h>

// The instructions are optional before ARMv8.1, so only this function may use them.
#if defined(__clang__)
#define CRC_TARGET __attribute__((target("crc")))
#else
#define CRC_TARGET __attribute__((target("+crc")))
#endif

CRC_TARGET static uint32_t crc32c_by_instruction(uint32_t checksum, const uint8_t *next, size_t count) {
    uint32_t value = ~checksum;
    for (uint64_t word; count >= 8; next += 8, count -= 8) {
        memcpy(&word, next, 8);
        __asm__("crc32cx %w0, %w0, %x1" : "+r"(value) : "r"(word));
    }
    while (count-- > 0) __asm__("crc32cb %w0, %w0, %w1" : "+r"(value) : "r"((uint32_t)*next++));
    return ~value;
}

uint32_t daybook_crc32c(uint32_t checksum, const void *bytes, size_t count) {
    return getauxval(AT_HWCAP) & HWCAP_CRC32
        ? crc32c_by_instruction(checksum, bytes, count)
        : daybook_crc32c_portable(checksum, bytes, count);
}

#else

uint32_t daybook_crc32c(uint32_t checksum, const void *bytes, size_t count) {
    return daybook_crc32c_portable(checksum, bytes, count);
}

#endif
