// SHA-256 (FIPS 180-4) of eight messages at once, one in each 32-bit lane of a vector.
#include "cchecksum.h"

#include <stdlib.h>
#include <string.h>

#if defined(__x86_64__)

#include <cpuid.h>

enum { lane_count = 8, block_bytes = 64, digest_bytes = 32 };

typedef uint32_t Words __attribute__((vector_size(4 * lane_count)));

static const uint32_t initial_state[8] = {
    0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
};

static const uint32_t round_constants[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

#define ROTATE(x, bits) ((x) >> (bits) | (x) << (32 - (bits)))
#define UNROLL _Pragma("clang loop unroll(full)")
#define INLINE static inline __attribute__((always_inline, target("avx2")))

// Loads eight big-endian words of each block, so that words[i] has word i of all lanes.
INLINE void load(Words words[8], const uint8_t *blocks[lane_count], size_t offset) {
    UNROLL for (int lane = 0; lane < lane_count; lane++) {
        Words x;
        memcpy(&x, blocks[lane] + offset, sizeof x);
        words[lane] = x << 24 | (x & 0xff00) << 8 | (x >> 8 & 0xff00) | x >> 24;
    }
    // Interleaving the halves three times transposes the matrix.
    UNROLL for (int step = 0; step < 3; step++) {
        Words mixed[8];
        UNROLL for (int i = 0; i < 4; i++) {
            mixed[2 * i] = __builtin_shufflevector(words[i], words[i + 4], 0, 8, 1, 9, 2, 10, 3, 11);
            mixed[2 * i + 1] = __builtin_shufflevector(words[i], words[i + 4], 4, 12, 5, 13, 6, 14, 7, 15);
        }
        memcpy(words, mixed, sizeof mixed);
    }
}

// The variables have the names of section 6.2.2.
INLINE void compress(Words state[8], const uint8_t *blocks[lane_count]) {
    Words w[16];
    load(w, blocks, 0);
    load(w + 8, blocks, sizeof(Words));
    Words a = state[0], b = state[1], c = state[2], d = state[3];
    Words e = state[4], f = state[5], g = state[6], h = state[7];
    UNROLL for (int t = 0; t < 64; t++) {
        if (t >= 16) {
            Words x = w[(t - 15) % 16], y = w[(t - 2) % 16];
            w[t % 16] += (ROTATE(x, 7) ^ ROTATE(x, 18) ^ x >> 3) + w[(t - 7) % 16] +
                         (ROTATE(y, 17) ^ ROTATE(y, 19) ^ y >> 10);
        }
        Words t1 = h + (ROTATE(e, 6) ^ ROTATE(e, 11) ^ ROTATE(e, 25)) + (g ^ (e & (f ^ g))) +
                   round_constants[t] + w[t % 16];
        Words t2 = (ROTATE(a, 2) ^ ROTATE(a, 13) ^ ROTATE(a, 22)) + ((a & b) | (c & (a | b)));
        h = g, g = f, f = e, e = d + t1, d = c, c = b, b = a, a = t1 + t2;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;
    state[4] += e, state[5] += f, state[6] += g, state[7] += h;
}

__attribute__((target("avx2")))
static void compress_avx2(Words state[8], const uint8_t *blocks[lane_count]) { compress(state, blocks); }

// The same vectors, but a rotation takes one instruction instead of three.
__attribute__((target("avx512vl")))
static void compress_avx512(Words state[8], const uint8_t *blocks[lane_count]) { compress(state, blocks); }

typedef struct {
    // The last one or two blocks of the message, with its padding.
    uint8_t tail[2 * block_bytes];
    size_t tail_blocks;
    // Zero while the lane is idle.
    size_t blocks_left;
    size_t message;
} Lane;

// Prepares the lane for a message, and returns its first block.
INLINE const uint8_t *begin(Lane *lane, const uint8_t *bytes, size_t count) {
    size_t rest = count % block_bytes;
    uint64_t bits = __builtin_bswap64(8 * count);
    lane->tail_blocks = rest + sizeof bits < block_bytes ? 1 : 2;
    lane->blocks_left = count / block_bytes + lane->tail_blocks;
    memset(lane->tail, 0, sizeof lane->tail);
    memcpy(lane->tail, bytes + count - rest, rest);
    lane->tail[rest] = 0x80;
    memcpy(lane->tail + lane->tail_blocks * block_bytes - sizeof bits, &bits, sizeof bits);
    return count < block_bytes ? lane->tail : bytes;
}

// A lane that has finished takes the next message, so lengths may differ.
__attribute__((target("avx2")))
void daybook_sha256_lanes(const uint8_t *bytes, const size_t *ends, size_t count, bool avx512, void *digests) {
    union { Words vectors[8]; uint32_t words[8][lane_count]; } state = {0};
    Lane lanes[lane_count] = {0};
    const uint8_t *blocks[lane_count];
    for (size_t next = 0, done = 0; done < count;) {
        for (int i = 0; i < lane_count; i++) {
            if (lanes[i].blocks_left > 0) continue;
            blocks[i] = lanes[i].tail;
            if (next == count) continue;
            size_t start = next > 0 ? ends[next - 1] : 0;
            blocks[i] = begin(&lanes[i], bytes + start, ends[next] - start);
            lanes[i].message = next++;
            for (int word = 0; word < 8; word++) state.words[word][i] = initial_state[word];
        }
        (avx512 ? compress_avx512 : compress_avx2)(state.vectors, blocks);
        for (int i = 0; i < lane_count; i++) {
            Lane *lane = &lanes[i];
            if (lane->blocks_left == 0) continue;
            blocks[i] = --lane->blocks_left == lane->tail_blocks ? lane->tail : blocks[i] + block_bytes;
            if (lane->blocks_left > 0) continue;
            for (int word = 0; word < 8; word++) {
                uint32_t value = __builtin_bswap32(state.words[word][i]);
                memcpy((uint8_t *)digests + lane->message * digest_bytes + 4 * word, &value, 4);
            }
            done++;
        }
    }
}

DaybookProcessor daybook_processor(void) {
    unsigned a, b, c, d;
    return (DaybookProcessor){
        .has_sha = __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA),
        .has_avx2 = __builtin_cpu_supports("avx2"),
        .has_avx512 = __builtin_cpu_supports("avx512vl"),
    };
}

#else

void daybook_sha256_lanes(const uint8_t *bytes, const size_t *ends, size_t count, bool avx512, void *digests) {
    abort();
}

DaybookProcessor daybook_processor(void) { return (DaybookProcessor){0}; }

#endif
