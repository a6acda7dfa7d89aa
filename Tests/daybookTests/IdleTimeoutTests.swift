import Testing

@testable import CommandLine

struct IdleTimeoutTests {
    private let second: UInt64 = 1_000_000_000

    @Test func `with nothing on its way there is one wait`() {
        var timeout = IdleTimeout(nanoseconds: 30 * second)
        #expect(timeout.nextWait(unacknowledgedBytes: 0, now: second) == 30 * second)
        #expect(timeout.nextWait(unacknowledgedBytes: 0, now: 31 * second) == nil)
    }

    @Test func `only acknowledged bytes start the time again`() {
        var timeout = IdleTimeout(nanoseconds: 30 * second)
        let steps: [(bytes: Int, seconds: UInt64)] = [(900, 0), (500, 29), (100, 58), (100, 87)]
        for step in steps {
            let wait: UInt64? = timeout.nextWait(
                unacknowledgedBytes: step.bytes, now: step.seconds * second)
            #expect(wait == IdleTimeout.intervalNanoseconds)
        }
        #expect(timeout.nextWait(unacknowledgedBytes: 100, now: 88 * second) == nil)
    }
}
