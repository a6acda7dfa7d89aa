import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct ClockReadingTests {
    private static let minute: Int = 60_000_000
    private static let right: Timestamp = DirectoryTests.time(500_000)

    /// A directory whose log stands still at `logTime`.
    private struct Site {
        var directory = DirectoryTests.founded([.knowOwners])
        var logTime: Timestamp

        mutating func apply(_ change: DirectoryChange) {
            logTime = logTime.advanced(byMicroseconds: 1)
            let fits = directory.apply(.directory(change), at: logTime)
            #expect(fits)
        }

        mutating func logIn(_ id: UInt64) {
            apply(.createSession(DirectoryTests.session(id, of: 10, remembers: false)))
        }

        /// How long the session lasts after `time` without a use.
        func life(of id: UInt64, after time: Timestamp) -> Int? {
            directory.session(TokenID(id)).flatMap(directory.expiry).map(time.microseconds)
        }
    }

    @Test(arguments: 0..<50 as Range<UInt64>)
    func `sessions count from the clock, and older ones once it has settled`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let error = (10 + random.below(60 * 24 * 365)) * Self.minute
        var site = Site(logTime: Self.right.advanced(byMicroseconds: error))
        site.logIn(101)
        var clock = Self.right
        for id in 102..<120 as Range<UInt64> {
            site.apply(.setClock(clock))
            site.logIn(id)
            #expect(site.life(of: id, after: clock) == SessionRules.idleTime + 1)
            let older = try #require(site.life(of: 101, after: clock))
            let isSettled = Self.right.microseconds(until: clock) >= 3 * Self.minute
            #expect((older <= SessionRules.idleTime) == isSettled)
            let bytes = site.directory.whole
            #expect(try Directory(whole: bytes.span).clockReading == site.directory.clockReading)
            clock = clock.advanced(byMicroseconds: random.below(Self.minute / 2))
        }
    }

    @Test(arguments: 0..<50 as Range<UInt64>)
    func `moved times keep their order, and return`(seed: UInt64) {
        var random = RandomSource(seed: seed)
        let times = (0..<random.below(40)).map { _ in
            Self.right.advanced(byMicroseconds: (2 * random.below(100) - 99) * Self.minute)
        }.sorted()
        let table = MovedTimes(Set(times), to: Self.right)
        let moved = times.map(table.moved)
        #expect(moved == moved.sorted() && moved.allSatisfy { $0 <= Self.right })
        #expect(moved.map(table.original) == times)
    }

    @Test(arguments: [false, true])
    func `a monitor's times return only after a jump`(jumps: Bool) {
        var site = Site(logTime: Self.right)
        site.apply(.monitor(.create(MonitorDefinition(name: "m", rule: MonitorRule()))))
        let created = site.logTime
        for minutes in [-100, -96] + (jumps ? [] : [0]) {
            site.apply(.setClock(Self.right.advanced(byMicroseconds: minutes * Self.minute)))
        }
        site.apply(.setClock(nil))
        let moved = Self.right.advanced(byMicroseconds: -96 * Self.minute)
        #expect(site.directory.monitors.monitors.map(\.changedAt) == [jumps ? created : moved])
    }

    @Test func `sessions keep their age through a clock that is behind`() {
        var site = Site(logTime: Self.right)
        site.logIn(101)
        site.logTime = site.logTime.advanced(byMicroseconds: SessionRules.idleTime)
        site.logIn(102)
        let stopped = site.logTime
        let wrong = stopped.advanced(byMicroseconds: -50_000 * Self.minute)
        for clock in [wrong, wrong.advanced(byMicroseconds: 10 * Self.minute)] {
            site.apply(.setClock(clock, movesSessions: true))
            #expect(site.directory.standing(of: TokenID(101), at: clock) == .expired)
            #expect(site.directory.standing(of: TokenID(102), at: clock) == .usable)
        }
        site.logTime = stopped.advanced(byMicroseconds: 11 * Self.minute)
        site.apply(.setClock(nil, movesSessions: true))
        #expect(site.directory.standing(of: TokenID(101), at: site.logTime) == .expired)
        #expect(site.life(of: 102, after: stopped) == SessionRules.idleTime + 1)
    }

    @Test func `a clock that is set back again waits anew, and the end returns to the log's time`()
    {
        var site = Site(logTime: Self.right)
        site.logIn(101)
        for minutes in [-100, -98, -200, -198] {
            site.apply(.setClock(Self.right.advanced(byMicroseconds: minutes * Self.minute)))
        }
        site.apply(.setClock(nil))
        site.logIn(102)
        #expect(site.life(of: 101, after: Self.right) == SessionRules.idleTime + 1)
        #expect(site.life(of: 102, after: site.logTime) == SessionRules.idleTime)
    }
}
