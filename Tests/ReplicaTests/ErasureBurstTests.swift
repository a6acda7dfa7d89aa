import Consensus
import Records
import Testing

@testable import Replica

/// When a leader waits for more erasures before it takes their bytes out of the files.
struct ErasureBurstTests {
    private static func instant(_ time: UInt64) -> Instant {
        Instant(nanoseconds: 1_000_000 + time)
    }

    /// Whether it waits at each time, at which the newest erasure is the given entry. If it does
    /// not, a round is done at once.
    private func waits(_ steps: [(time: UInt64, newest: UInt64)], pause: UInt64 = 1_000) -> [Bool] {
        var burst = ErasureBurst()
        return steps.map { time, newest in
            let now: Instant = Self.instant(time)
            burst.note(LogIndex(newest), pause: pause, now: now)
            let waits: Bool = burst.mayGoOn(pause: pause, now: now)
            if !waits { burst.restart(now: now) }
            return waits
        }
    }

    @Test func `the first erasure is not waited for, and of those behind it the last`() {
        // Much later another one is the first again.
        let found = waits([(0, 5), (900, 6), (1_899, 6), (1_900, 6), (9_000, 9)])
        #expect(found == [false, true, true, false, false])
    }

    @Test func `erasures that never end get one round in 30 pauses`() {
        let found = waits((0..<200).map { ($0 * 500, $0 + 1) })
        #expect(found == (0..<200).map { $0 % 60 != 0 })
    }

    @Test func `the first erasure of a batch is waited for`() {
        var burst = ErasureBurst()
        burst.expectMore(pause: 1_000, now: Self.instant(0))
        burst.note(LogIndex(5), pause: 1_000, now: Self.instant(10))
        #expect(burst.mayGoOn(pause: 1_000, now: Self.instant(1_009)))
        #expect(!burst.mayGoOn(pause: 1_000, now: Self.instant(1_010)))
        burst.extend(now: Self.instant(5_000))
        #expect(burst.mayGoOn(pause: 1_000, now: Self.instant(5_000)))
        burst.extend(now: Self.instant(30_000))
        #expect(!burst.mayGoOn(pause: 1_000, now: Self.instant(30_000)))
    }

    @Test func `without a pause nothing waits`() {
        #expect(waits((0..<9).map { (0, $0 + 1) }, pause: 0) == Array(repeating: false, count: 9))
    }
}
