import Gateway
import HTTPWire
import Records
import Testing

@testable import Server

struct UnidentifiedConnectionsTests {
    private func instant(_ seconds: UInt64) -> Instant {
        Instant(nanoseconds: seconds * 1_000_000_000)
    }

    @Test func `who says nothing has to go when its time is over`() {
        var unidentified = UnidentifiedConnections()
        #expect(unidentified.deadline == Instant(nanoseconds: .max))
        unidentified.insert(1, from: nil, now: instant(1))
        unidentified.insert(2, from: nil, now: instant(2))
        unidentified.insert(3, from: nil, now: instant(2))
        unidentified.remove(2)
        #expect(unidentified.takeOverdue(now: instant(5)) == nil)
        #expect(unidentified.deadline == instant(6))
        #expect(unidentified.takeOverdue(now: instant(6)) == 1)
        #expect(unidentified.takeOverdue(now: instant(6)) == nil)
        #expect(unidentified.takeOverdue(now: instant(7)) == 3)
        #expect(unidentified.takeOverdue(now: instant(9)) == nil)
    }

    @Test func `when there are too many the first one has to go`() {
        var unidentified = UnidentifiedConnections()
        for token in 0...UInt64(UnidentifiedConnections.limit) {
            unidentified.insert(token, from: nil, now: instant(1))
        }
        #expect(unidentified.takeOverdue(now: instant(1)) == 0)
        #expect(unidentified.takeOverdue(now: instant(1)) == nil)
    }

    @Test func `who has the most makes room, and a distant peer stays`() throws {
        let flood = try #require(ClientAddress("10.0.0.9".utf8))
        var unidentified = UnidentifiedConnections()
        unidentified.insert(0, from: ClientAddress("10.0.0.1".utf8), now: instant(1))
        for token in 1...UInt64(3 * UnidentifiedConnections.limit) {
            unidentified.insert(token, from: flood, now: instant(1))
            let limit = UInt64(UnidentifiedConnections.limit)
            let expected = token < limit ? nil : token + 1 - limit
            #expect(unidentified.takeOverdue(now: instant(1)) == expected)
        }
        #expect(unidentified.takeOverdue(now: instant(6)) == 0)
    }
}

struct StandstillTests {
    @Test func `a beat that was held up gives others time to speak`() {
        var standstill = Standstill()
        var now = Instant(nanoseconds: 5_000_000_000)
        for _ in 0..<8 {
            let next = now.advanced(byNanoseconds: 250_000_000)
            standstill.beat(now: now, next: next)
            #expect(!standstill.isRecent(now: next))
            now = next
        }
        let back = now.advanced(byNanoseconds: 12_000_000_000)
        #expect(standstill.isRecent(now: back))
        standstill.beat(now: back, next: back.advanced(byNanoseconds: 250_000_000))
        #expect(standstill.isRecent(now: back.advanced(byNanoseconds: 999_999_999)))
        #expect(standstill.earliestArrival(now: back) < now)
        for quarter in 1...12 {
            let later = back.advanced(byNanoseconds: UInt64(quarter) * 250_000_000)
            standstill.beat(now: later, next: later.advanced(byNanoseconds: 250_000_000))
        }
        let end = back.advanced(byNanoseconds: 3_000_000_000)
        #expect(!standstill.isRecent(now: end))
        #expect(standstill.earliestArrival(now: end) == end)
    }
}
