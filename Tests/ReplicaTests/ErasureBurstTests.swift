import Consensus
import Records
import Testing

@testable import Replica

/// When a leader waits for more erasures before it takes their bytes out of the files.
struct ErasureBurstTests {
    /// Whether it waits at each time, at which the newest erasure is the given entry.
    private func waits(_ steps: [(time: UInt64, newest: UInt64)], pause: UInt64 = 1_000) -> [Bool] {
        var burst = ErasureBurst()
        return steps.map { time, newest in
            burst.mayGoOn(
                LogIndex(newest), pause: pause, now: Instant(nanoseconds: 1_000_000 + time))
        }
    }

    @Test func `the first erasure is not waited for, and of those behind it the last`() {
        // Much later another one is the first again.
        let found = waits([(0, 5), (900, 6), (1_899, 6), (1_900, 6), (9_000, 9)])
        #expect(found == [false, true, true, false, false])
    }

    @Test func `erasures that never end do not put it off for ever`() {
        let found = waits((0..<100).map { ($0 * 500, $0 + 1) })
        #expect(found == (0..<100).map { (1..<60).contains($0) })
    }

    @Test func `without a pause nothing waits`() {
        #expect(waits((0..<9).map { (0, $0 + 1) }, pause: 0) == Array(repeating: false, count: 9))
    }
}
