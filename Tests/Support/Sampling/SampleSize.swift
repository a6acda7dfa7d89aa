import Glibc

/// The number of cases for a generated test: a tenth of `full`, because tests are unoptimized.
/// `tools/test --long swift` sets DAYBOOK_TEST_FULL_SAMPLES, and gets them all.
package func sampleSize(_ full: Int) -> Int {
    let isFull = unsafe getenv("DAYBOOK_TEST_FULL_SAMPLES") != nil
    return isFull ? full : (full + 9) / 10
}
