import Bytes
import Testing

@testable import Records

@Suite struct ClockHistoryTests {
    /// A log with one event in each entry.
    private struct Log {
        var history: ClockHistory = .init()
        private var count: UInt64 = 0

        mutating func add(hours: some Swift.Sequence<Int>) {
            for hour in hours {
                let next = header(at: instant(hour))
                history.add(next)
            }
        }

        /// A reading while the log's time stands at `hour`; nil ends the readings.
        mutating func read(_ clock: Int?, at hour: Int) {
            let next = header(at: instant(hour))
            history.add(next, reading: clock.map(instant))
        }

        private mutating func header(at time: Timestamp) -> EntryHeader {
            count += 1
            return EntryHeader(
                kind: .events, byteCount: 0, bodyByteCount: 0, term: .zero, index: LogIndex(count),
                firstSequence: Sequence(count - 1), recordCount: 1, timestamp: time,
                previousChecksum: 0, checksum: 0)
        }
    }

    /// The hours at which it is unknown which events had arrived.
    private func doubtful(_ log: Log, among hours: [Int]) -> [Int] {
        hours.filter { hour in log.history.errors.contains { $0.contains(instant(hour)) } }
    }

    @Test func `a clock that was ahead misdates all from its jump until the time is reached`() {
        var log = Log()
        log.add(hours: Array(0...100) + Array(111...150))
        log.read(140, at: 150)
        #expect(log.history.errors.map(\.cause) == [.ahead])
        #expect(log.history.errors.map(\.firstSequence) == [Sequence(101)])
        log.read(150, at: 150)
        log.read(nil, at: 150)
        #expect(doubtful(log, among: [100, 101, 150, 151]) == [101, 150])
    }

    @Test(arguments: [50, -400_000])
    func `a clock that was behind misdates only the time until its correction`(clock: Int) {
        var log = Log()
        log.add(hours: -200...100)
        log.read(clock, at: 100)
        #expect(log.history.errors.map(\.cause) == [clock < 0 ? .beforeLog : .behind])
        #expect(doubtful(log, among: [60, 200]) == [60, 200])
        log.read(nil, at: 110)
        #expect(doubtful(log, among: [60, 100, 101, 110, 111]) == [101, 110])
        #expect(log.history.errors.map(\.firstDoubtfulSequence) == [Sequence(301)])
    }

    @Test func `idle nights do not hide the jump of a clock that was two hours ahead`() {
        var log = Log()
        log.add(hours: Array(-200...10) + Array(13...20))
        for day in 1...3 { log.add(hours: (24 * day + 4)...(24 * day + 20)) }
        log.read(90, at: 92)
        #expect(doubtful(log, among: [10, 11, 40]) == [11, 40])
    }

    @Test func `a brief step puts only hours in doubt`() {
        var log = Log()
        log.add(hours: Array(0...100) + [160])
        log.history.noteClock(instant(160).advanced(byMicroseconds: -61_000_000))
        #expect(doubtful(log, among: [99, 150, 157, 159]) == [159])
    }

    @Test func `an idle time that is shorter than the step is no jump`() {
        var log = Log()
        log.add(hours: Array(0...1_000) + Array(1_400...1_800))
        log.read(1_080, at: 1_800)
        #expect(log.history.errors.map(\.cause) == [.behind])
    }

    @Test(arguments: [2, 8_760]) func `a log that is days old may have begun ahead`(ahead: Int) {
        var log = Log()
        log.add(hours: ahead...(ahead + 72))
        log.read(72, at: ahead + 72)
        #expect(doubtful(log, among: [-200, 0, 48]) == [0, 48])
        // The server is down for the last hour before the clock catches up.
        log.read(ahead + 71, at: ahead + 72)
        log.read(nil, at: ahead + 73)
        #expect(doubtful(log, among: [-200, 0, 48]) == [0, 48])
        #expect(log.history.errors.map(\.firstDoubtfulSequence) == [.zero])
    }

    @Test func `a new log may have begun ahead`() {
        var log = Log()
        log.add(hours: 100...101)
        log.read(50, at: 101)
        log.read(nil, at: 110)
        #expect(doubtful(log, among: [49, 60, 111]) == [49, 60])
    }

    @Test func `the oldest errors merge, and the list survives its encoding`() throws {
        var log = Log()
        log.add(hours: -200..<0)
        for round in 0...ClockError.limit {
            log.add(hours: (100 * round)...(100 * round + 90))
            log.read(100 * round + 60, at: 100 * round + 90)
            log.read(nil, at: 100 * round + 99)
        }
        #expect(log.history.errors.count == ClockError.limit)
        #expect(doubtful(log, among: [50, 95, 195, 250]) == [95, 195])
        var bytes: [UInt8] = []
        ClockError.append(log.history.errors, to: &bytes)
        var cursor = ByteCursor(0..<bytes.count)
        let decoded = try ClockError.list(&cursor, bytes.span)
        #expect(decoded == log.history.errors)
    }
}

private func instant(_ hour: Int) -> Timestamp {
    Timestamp(microseconds: Int64(500_000 + hour) * 3_600_000_000)
}
