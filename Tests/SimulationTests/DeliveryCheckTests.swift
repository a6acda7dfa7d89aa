import Records
import Testing

@testable import Simulation

/// One sink from sequence 0 on, in a log of ten events.
private struct SinkScene {
    var check: DeliveryCheck = .init()
    var row: SubscriptionRow
    var seconds: UInt64 = 1
    private var attemptCount: Int = 0

    var now: Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

    /// Even sequences are of the application `planox2`.
    init(filters: [String] = []) throws {
        row = SubscriptionRow(
            name: "hook", application: Sink.application, reach: .all, filters: filters, term: "",
            maker: "test", position: .zero, sink: Sink(.webhook, address: "first"))
        check.events = (0..<10).map {
            DeliveryCheck.Event(application: $0.isMultiple(of: 2) ? "planox2" : "other")
        }
        check.apply(.createSubscription(row), at: LogIndex(1))
        try check.compare(row, compactedFrom: nil)
    }

    @discardableResult
    mutating func begin(_ sequences: [Int], by gateway: Int = 0) throws -> DeliveryCheck.Request {
        let request = DeliveryCheck.Request(
            address: "first", round: 0, sequences: sequences, withContent: sequences)
        attemptCount += 1
        let time: Range<Instant> = now..<now.advanced(byNanoseconds: 23_000_000_000)
        try check.begin(request, number: attemptCount, by: gateway, during: time)
        return request
    }

    mutating func send(_ sequences: [Int], isAccepted: Bool = true) throws {
        let request: DeliveryCheck.Request = try begin(sequences)
        check.receive(
            request, accepted: isAccepted ? sequences : [], refused: isAccepted ? [] : sequences)
        check.end(attempt: attemptCount)
    }

    mutating func move(to position: UInt64, compactedFrom: Sequence? = nil) throws {
        row.position = Sequence(position)
        try check.compare(row, compactedFrom: compactedFrom)
    }

    mutating func list(_ sequence: UInt64, as cause: SkippedRange.Cause = .refused) throws {
        row.sink?.history.skipped.append(
            SkippedRange(Sequence(sequence)..<Sequence(sequence + 1), cause: cause, reason: ""))
        try move(to: sequence + 1)
    }
}

struct DeliveryCheckTests {
    @Test func `a position passes only accepted events, or those that are not selected`() throws {
        var scene = try SinkScene(filters: ["application:planox2"])
        try scene.send([0, 2])
        try scene.move(to: 4)
        #expect(throws: Violation.self) { try scene.move(to: 5) }
    }

    @Test(arguments: [[2], [0, 4], [2, 0], [0, 1]])
    func `a request has the selected events in order, and no others`(sequences: [Int]) throws {
        var scene = try SinkScene(filters: ["application:planox2"])
        #expect(throws: Violation.self) { try scene.send(sequences) }
    }

    @Test func `a skipped event stays listed until it is accepted or dismissed`() throws {
        var scene = try SinkScene()
        try scene.send([0], isAccepted: false)
        try scene.list(0)
        scene.row.sink?.history.skipped = []
        var (resent, dismissed) = (scene, scene)
        #expect(throws: Violation.self) { try scene.move(to: 1) }
        try resent.send([0])
        try resent.move(to: 1)
        dismissed.check.apply(
            .changeSink(scene.row.id, .dismiss(Sequence(0)..<Sequence(1))), at: LogIndex(2))
        try dismissed.move(to: 1)
    }

    @Test(arguments: SkippedRange.Cause.allCases)
    func `a skip needs a true cause`(cause: SkippedRange.Cause) throws {
        var scene = try SinkScene()
        #expect(throws: Violation.self) { try scene.list(0, as: cause) }
    }

    @Test func `a holder skips five events in a row, and no more`() throws {
        var scene = try SinkScene()
        for sequence in 0..<5 {
            try scene.send([sequence], isAccepted: false)
            try scene.list(UInt64(sequence))
        }
        try scene.send([5], isAccepted: false)
        #expect(throws: Violation.self) { try scene.list(5) }
    }

    @Test func `after a rewind, earlier deliveries do not count`() throws {
        var scene = try SinkScene()
        try scene.send([0, 1, 2])
        try scene.move(to: 3)
        scene.check.apply(.changeSink(scene.row.id, .resume(from: Sequence(1))), at: LogIndex(2))
        try scene.move(to: 1)
        #expect(throws: Violation.self) { try scene.move(to: 3) }
    }

    @Test func `a compaction that overtakes a sink needs a notification`() throws {
        var scene = try SinkScene()
        scene.check.events[0].compactedBy = LogIndex(2)
        #expect(throws: Violation.self) { try scene.move(to: 1) }
        #expect(throws: Violation.self) { try scene.move(to: 1, compactedFrom: Sequence(1)) }
        try scene.move(to: 1, compactedFrom: .zero)
    }

    @Test func `no notification excuses what latest took from a sink`() throws {
        var scene = try SinkScene()
        (scene.check.events[0].compactedBy, scene.check.events[0].wasOutdated) = (LogIndex(2), true)
        #expect(throws: Violation.self) { try scene.move(to: 1, compactedFrom: .zero) }
    }

    @Test func `an erased event is not sent once every gateway can know of it`() throws {
        var scene = try SinkScene()
        scene.check.events[0].erasedAt = scene.now
        scene.seconds += 3
        try scene.send([0])
        scene.seconds += 1
        #expect(throws: Violation.self) { try scene.send([0]) }
    }

    @Test func `an attempt excludes others until its deadline`() throws {
        var scene = try SinkScene()
        try scene.begin([0], by: 0)
        scene.seconds += 22
        #expect(throws: Violation.self) { try scene.begin([0], by: 1) }
        scene.seconds += 1
        try scene.begin([0], by: 1)
    }

    @Test func `a run with sinks delivers, and is a function of its seed`() throws {
        var changes = RunChanges()
        changes.delivery = true
        changes.milliseconds = 60_000
        let run = try SeedRun(seed: 1, changes: changes)
        #expect(run.violation == nil, "\(run.options.lines)")
        #expect(run.statistics.count(of: .sinksIdle) == 1)
        #expect(try SeedRun(seed: 1, changes: changes, traces: true).endState == run.endState)
    }
}
