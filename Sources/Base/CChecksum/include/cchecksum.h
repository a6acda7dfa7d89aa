#ifndef DAYBOOK_CCHECKSUM_H
#define DAYBOOK_CCHECKSUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `count` bytes, continued from `checksum`
/// (0 to begin). Uses the processor's instruction where it has one, a table where not.
uint32_t daybook_crc32c(uint32_t checksum, const void *bytes, size_t count);

/// The same by table alone, so that a test can compare the two.
uint32_t daybook_crc32c_portable(uint32_t checksum, const void *bytes, size_t count);

/// Extensions of x86-64; all false on other processors.
typedef struct {
    bool has_sha, has_avx2, has_avx512;
} DaybookProcessor;

DaybookProcessor daybook_processor(void);

/// Writes the SHA-256 digests of `count` messages, which follow each other in `bytes` and end at
/// the offsets `ends`. The processor must have AVX2, and AVX-512 if that is asked for.
void daybook_sha256_lanes(const uint8_t *bytes, const size_t *ends, size_t count, bool avx512, void *digests);

#endif
