import Glibc

/// A quarter of `full`, unless DAYBOOK_TEST_FULL_SAMPLES is set, as it is by `tools/test --long`.
func sampleSize(_ full: Int) -> Int {
    let isFull = unsafe getenv("DAYBOOK_TEST_FULL_SAMPLES") != nil
    return isFull ? full : (full + 3) / 4
}
