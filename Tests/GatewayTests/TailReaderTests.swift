import Bytes
import ClusterClient
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Following readers that share one read of the log's end.
@Suite struct TailReaderTests {
    private static let role: RoleAssignment = .init(
        application: "planox2", role: "employee")

    private static func setReach(_ reach: Reach) -> DirectoryCommand.Change {
        .directory(.updateRole(role, name: nil, permissions: nil, reach: reach))
    }

    @Test(arguments: [16, 17])
    func `a query that scans notes too often is left to a node`(wordCount: Int) throws {
        var driver = TailDriver()
        let words: String = (0..<wordCount).map { "w\($0)" }.joined(separator: "%20OR%20")
        try driver.follow("&q=" + words)
        try driver.settle()
        driver.post(host: "w3")
        driver.post(host: "other")
        try driver.settle()
        #expect(driver.tail.has(ExchangeID(0)) == (wordCount <= TailReader.scanLimit))
        #expect(driver.sequences(of: 0) == [0])
    }

    // MARK: Against readers that read alone

    /// Opens the same stream twice: shared at an even index, alone at the next.
    private func openPair(_ driver: inout TailDriver, _ random: inout RandomSource) throws {
        let conditions: [String] = [
            "", "&host_name=h0", "&host_name=h1", "&not_host_name=h1", "&search.term=STRASSE",
            "&search.term=h2", "&host_name=h0&include_removed=true", "&format=cloudevents",
            "&q=strasse%20OR%20host:H1", "&q=-host:h0", "&q=recorded:%3E2000-01-01",
        ]
        let from: Int = max(0, driver.log.count + random.below(8) - 5)
        var parameters: String = conditions[random.below(conditions.count)] + "&from=\(from)"
        if random.below(5) == 0 { parameters += "&until=\(from + 1 + random.below(30))" }
        let isEventStream: Bool = random.below(2) == 0
        let bearer: String =
            random.below(2) == 0 ? TestGateway.employee.text : TestGateway.application.text
        for isShared in [true, false] {
            try driver.follow(
                parameters, isEventStream: isEventStream, isShared: isShared, bearer: bearer)
        }
    }

    /// One thing that must make no difference to what readers get.
    private func disturb(_ driver: inout TailDriver, _ random: inout RandomSource) throws {
        switch random.below(12) {
        case 0..<4:
            driver.post(
                host: "h\(random.below(3))",
                notes: random.below(3) == 0 ? "\"Stra\\u00dfe\"" : "1",
                application: random.below(3) == 0 ? "other" : "planox2")
            if random.below(10) == 0 { driver.erase(driver.log.count - 1) }
        case 4..<7:
            let exchanges: [UInt64] = driver.answerable
            if !exchanges.isEmpty { try driver.answer(exchanges[random.below(exchanges.count)]) }
        case 7:
            if driver.answerable.contains(TailDriver.tailID.value) {
                try driver.answer(TailDriver.tailID.value)
            }
        case 8, 9: driver.advance()
        case 10: driver.readers[random.below(driver.readers.count)].isBlocked = true
        default:
            if random.below(2) == 0 {
                driver.timeOut()
            } else {
                driver.erasedThrough = driver.erasedThrough.next
            }
        }
    }

    @Test(arguments: 0..<12 as Range<UInt64>)
    func `shared readers get the bytes that they would get alone`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var driver = TailDriver()
        driver.sliceEvents = 1 + random.below(6)
        for _ in 0..<8 {
            try openPair(&driver, &random)
            try driver.settle()
            if random.below(3) == 0 {
                driver.change(Self.setReach(random.below(2) == 0 ? .all : .own))
            }
            for _ in 0..<40 { try disturb(&driver, &random) }
            for index in driver.readers.indices {
                driver.readers[index].isBlocked = false
                driver.step(index, .outputDrained)
            }
            try driver.settle()
            driver.wait(seconds: random.below(20))
            try driver.settle()
            for index in stride(from: 0, to: driver.readers.count, by: 2) {
                try #require(driver.readers[index].text == driver.readers[index + 1].text)
                try #require(driver.readers[index].ending == driver.readers[index + 1].ending)
            }
        }
        #expect(driver.readers.contains { !$0.body.isEmpty })
    }

    // MARK: Work

    /// Readers that wait at the end of an empty log.
    private func waiting(_ count: Int, _ parameters: (Int) -> String = { _ in "" }) throws
        -> TailDriver
    {
        var driver = TailDriver()
        for number in 0..<count { try driver.follow(parameters(number)) }
        try driver.settle()
        try #require(driver.questions.keys.sorted() == [TailDriver.tailID.value])
        return driver
    }

    @Test(arguments: ["&running=true&not_host_name=a", "&host_name=n#", "&search.term=nothing#"])
    func `an event that nobody wants costs one question and few tests`(condition: String) throws {
        var driver: TailDriver = try waiting(200) {
            condition.hasSuffix("#") ? "\(condition.dropLast())\($0)" : condition
        }
        let (questions, work): (Int, Int) = (driver.questionCount, driver.work)
        driver.post(notes: "\"an ordinary note\"")
        try driver.settle()
        #expect(driver.questionCount == questions + 1)
        #expect(driver.work - work < 20)
        #expect(driver.readers.allSatisfy { $0.body.isEmpty })
    }

    @Test func `idle readers cost nothing until the directory concerns them`() throws {
        var driver: TailDriver = try waiting(3)
        let work: Int = driver.work
        driver.change(.directory(.createUser(UserRow(id: UserID(50), email: "a@example.com"))))
        driver.wait(seconds: 5)
        driver.advance()
        #expect(driver.work == work)
        driver.change(.revokeToken(TestGateway.application.row.id))
        driver.advance()
        #expect(driver.readers.map(\.ending) == ["abort", "abort", "abort"])
    }

    @Test func `a blocked reader holds up nobody, and catches up alone`() throws {
        var driver: TailDriver = try waiting(2)
        driver.readers[0].isBlocked = true
        for _ in 0..<3 {
            driver.post()
            try driver.settle()
        }
        #expect(driver.sequences(of: 0) == [0] && driver.sequences(of: 1) == [0, 1, 2])
        driver.readers[0].isBlocked = false
        driver.step(0, .outputDrained)
        #expect(driver.questions[0]?.from == Sequence(1))
        try driver.settle()
        #expect(driver.sequences(of: 0) == [0, 1, 2] && driver.tail.has(ExchangeID(0)))
    }

    // MARK: Erasure, access and failures

    @Test func `an erasure stops a batch that is being handed out`() throws {
        var driver: TailDriver = try waiting(200) { _ in "&host_name=a" }
        driver.post()
        driver.post()
        try driver.answer(TailDriver.tailID.value)
        driver.advance()
        let served: Int = driver.readers.count { !$0.body.isEmpty }
        try #require((1..<200).contains(served), "a turn's work is bounded")
        driver.erase(0)
        try driver.settle()
        for index in 0..<200 {
            #expect(driver.sequences(of: index) == (index < served ? [0, 1] : [1]))
        }
    }

    @Test func `erasures that never stop do not starve the readers`() throws {
        var driver: TailDriver = try waiting(1)
        driver.post()
        for _ in 0...TailReader.overtakenLimit {
            for exchange in driver.answerable { try driver.answer(exchange) }
            driver.erasedThrough = driver.erasedThrough.next
            driver.advance()
        }
        #expect(driver.sequences(of: 0) == [0])
    }

    @Test func `a wider reach holds from the next event on`() throws {
        var driver = TailDriver()
        driver.change(Self.setReach(.own))
        try driver.follow(bearer: TestGateway.employee.text)
        for reach in [Reach.own, .all, .own] {
            try driver.settle()
            driver.change(Self.setReach(reach))
            driver.post(application: "other")
        }
        try driver.settle()
        #expect(driver.sequences(of: 0) == [1])
    }

    @Test func `a session that expires, and a silent leader, end idle readers`() throws {
        var driver: TailDriver = try waiting(1)
        try driver.follow(bearer: TestGateway.manager.text)
        try driver.settle()
        driver.gateway.wall = TestGateway.start.advanced(byMicroseconds: SessionRules.idleTime)
        driver.wait(seconds: 1)
        driver.advance()
        #expect(driver.readers.map(\.ending) == [nil, "abort"])
        driver.hasLeader = false
        driver.wait(seconds: 11)
        driver.advance()
        #expect(driver.readers.map(\.ending) == ["abort", "abort"])
    }

    @Test func `two timeouts in a row end a stream, unless the leader has nothing`() throws {
        var driver: TailDriver = try waiting(1)
        for hasLeader in [true, true, false, true, false, false] {
            #expect(driver.readers[0].ending == nil)
            driver.hasLeader = hasLeader
            driver.gateway.now = driver.gateway.now.advanced(byNanoseconds: 5_000_000_000)
            driver.gateway.core.state.heardAt = driver.gateway.now
            driver.timeOut()
            try driver.settle()
        }
        #expect(driver.readers[0].ending == "abort")
    }

    @Test(arguments: [RowsHead.Outcome.damaged, .found])
    func `after a bad slice the readers read alone for a while`(outcome: RowsHead.Outcome) throws {
        var driver: TailDriver = try waiting(2)
        var slice = Slice(head: RowsHead(id: 0, outcome: outcome))
        slice.rows = [1, 2, 3]
        driver.questions = [:]
        driver.tail.take(slice, now: driver.gateway.now, driver.gateway.core.state)
        driver.post()
        try driver.settle()
        #expect(driver.questions.keys.sorted() == [0, 1])
        driver.wait(seconds: 10)
        driver.post()
        try driver.settle()
        #expect(driver.questions.keys.sorted() == [TailDriver.tailID.value])
        #expect(driver.sequences(of: 1) == [0, 1])
    }

    @Test func `a waiting page ends with its first event, or names how far it has looked`() throws {
        var driver = TailDriver()
        let stream: Int = try driver.follow()
        try driver.settle()
        let follower: Follower = try #require(driver.readers[stream].replay.follower)
        for host in ["a", "b"] {
            var request: SliceRequest = follower.request
            (request.filter.hostName, request.waits) = (Array(host.utf8), false)
            let page = EventPage(
                reader: Identifier(high: 0, low: 1), generation: .permanent, size: 10,
                waiting: 5_000_000_000,
                now: driver.gateway.now)
            let plan = ReplayPlan(
                access: follower.access, slice: request, newest: nil, form: StreamForm(page),
                follow: true, stale: false, after: nil)
            _ = driver.open(
                Replay(plan, cluster: Identifier(high: 1, low: 2), now: driver.gateway.now))
        }
        try driver.settle()
        #expect(driver.questions.count == 1)
        driver.post(host: "a")
        try driver.settle()
        #expect(driver.readers.map(\.ending) == [nil, "end", nil])
        driver.post(host: "c")
        try driver.settle()
        driver.wait(seconds: 5)
        #expect(driver.readers[2].ending == "end")
        #expect(driver.readers[2].text.hasPrefix("{\"events\":[\n],\"sequence\":1,"))
    }
}
