import Bytes
import Crypto
import Ledger
import PeerWire
import Queries
import Reading
import Records
import Sampling
import SegmentLog
import Testing
import Times

@testable import Replica
@testable import Simulation

/// Slices of the log, read either way, against a filter over a list.
struct SliceTests {
    private struct Event {
        let id: Int
        let scriptName, hostName, fileName: String
        let updatedIn: String?
        let startedAt: Int64
        let stoppedAt: Int64?
        // The following values come from the receipt.
        var recordedAt = Timestamp.absent
        var isLateStart: Bool = false

        /// The application that writes all revisions of this event.
        var application: String { id % 3 == 0 ? "planoorder" : "planox2" }

        init(_ random: inout RandomSource, around place: Int) {
            id = random.below(70)
            // Values move on with the log, so that some segments lack them.
            scriptName = "script \(place / 30 + random.below(3))"
            hostName = "host \(place / 60 + random.below(2))"
            fileName = "file \(random.below(5))"
            updatedIn = random.below(3) == 0 ? "layout \(random.below(3))" : nil
            startedAt = Int64(place + random.below(40)) * 1_000_000
            stoppedAt =
                random.below(3) == 0 ? nil : startedAt + Int64(random.below(9)) * 1_000_000
        }

        func draft(_ number: Int) -> [UInt8] {
            var parameters = EventParameters()
            var values: [UInt8] = []
            func take(_ text: String) -> Range<Int> {
                let start = values.count
                values += Array(text.utf8)
                return start..<values.count
            }
            parameters.uniqueID = take("id \(id)")
            parameters.scriptName = take(scriptName)
            parameters.hostName = take(hostName)
            parameters.fileName = take(fileName)
            parameters.startTime = take("start \(number)")
            parameters.startedAt = Timestamp(microseconds: startedAt)
            if let stoppedAt {
                parameters.stopTime = take("stop")
                parameters.stoppedAt = Timestamp(microseconds: stoppedAt)
            }
            if let updatedIn { parameters.updatedIn = take(updatedIn) }
            var draft: [UInt8] = []
            RecordEncoder.append(
                parameters, values: values, application: Array(application.utf8),
                writtenBy: Array(ScriptedNode.administrator.description.utf8), hash: SHA256(),
                to: &draft)
            return draft
        }
    }

    /// The posted events, by sequence: the log has no other events until something is erased.
    private struct Log {
        var node: ScriptedNode
        var events: [Event] = []
        var erased: Set<Int> = []
        var batch: UInt64 = 0

        init() throws {
            node = try ScriptedNode(members: 1, segmentBytes: 3_072)
            try node.lead()
        }

        mutating func post(_ count: Int, _ random: inout RandomSource) throws {
            batch += 1
            var payload: [UInt8] = []
            var posted: [Event] = []
            Submit.begin(batch: batch, in: &payload)
            for number in 0..<count {
                let event = Event(&random, around: events.count)
                guard !erased.contains(event.id) else { continue }
                Submit.appendItem(expected: nil, to: &payload)
                payload += event.draft(events.count + number)
                posted.append(event)
            }
            try node.replica.submit(
                0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
            node.turn()
            try node.write()
            for (event, receipt) in zip(posted, try #require(try node.answers().last).receipts) {
                try #require(receipt.verdict == .appended)
                var event = event
                event.recordedAt = receipt.recordedAt
                event.isLateStart = receipt.currentRevision != nil
                events.append(event)
            }
            node.pass(7)
        }

        func isNewest(_ place: Int, before end: Int) -> Bool {
            !events[place].isLateStart
                && !events[(place + 1)..<end].contains {
                    $0.id == events[place].id && !$0.isLateStart
                }
        }
    }

    /// Some conditions at random, as a filter and as a closure.
    private func conditions(
        _ log: Log, _ random: inout RandomSource
    ) throws -> (filter: EventFilter, accepts: (Event) -> Bool) {
        var filter = EventFilter()
        var tests: [(Event) -> Bool] = []
        let wanted = log.events[random.below(log.events.count)]
        for _ in 0...random.below(3) {
            let isExcluded = random.below(2) == 0
            func add(_ attribute: AttributeValue.Attribute, _ value: String) {
                filter.values.append(
                    AttributeValue(attribute, Array(value.utf8), isExcluded: isExcluded))
            }
            switch random.below(12) {
            case 0:
                filter.scriptName = Array(wanted.scriptName.utf8)
                tests.append { $0.scriptName == wanted.scriptName }
            case 1:
                add(.hostName, wanted.hostName)
                tests.append { ($0.hostName == wanted.hostName) != isExcluded }
            case 2:
                add(.application, wanted.application)
                tests.append { ($0.application == wanted.application) != isExcluded }
            case 3:
                let value = wanted.updatedIn ?? "layout 1"
                add(.updatedIn, value)
                tests.append { ($0.updatedIn == value) != isExcluded }
            case 4:
                filter.search = TextCondition(term: "FILE 3", in: .fileName)
                tests.append { $0.fileName == "file 3" }
            case 5:
                filter.recordedSince = wanted.recordedAt
                tests.append { $0.recordedAt >= wanted.recordedAt }
            case 6:
                filter.recordedUntil = wanted.recordedAt
                tests.append { $0.recordedAt < wanted.recordedAt }
            case 7:
                filter.longerThan = 3_000_000
                tests.append { event in
                    event.stoppedAt.map { $0 - event.startedAt > 3_000_000 } ?? false
                }
            case 8:
                filter.state = .running
                tests.append { $0.stoppedAt == nil }
            case 9, 10:
                let text: String =
                    "host:\"\(wanted.hostName)\" -updated_in:*1 OR \"ID \(wanted.id)\""
                let query = try EventQuery(
                    parsing: isExcluded ? "-(\(text))" : text, now: nil, times: TimeReading())
                filter.require(query.expression)
                tests.append {
                    let isOfHost: Bool = $0.hostName == wanted.hostName
                    return (isOfHost && $0.updatedIn != "layout 1" || $0.id == wanted.id)
                        != isExcluded
                }
            default:
                filter.untilTime = Timestamp(microseconds: wanted.startedAt)
                tests.append { $0.startedAt < wanted.startedAt }
            }
        }
        return (filter, { event in tests.allSatisfy { $0(event) } })
    }

    /// Reads the whole stretch slice after slice; `meanwhile` comes between a question and its reading.
    private func read(
        _ request: SliceRequest, _ log: inout Log, meanwhile: (inout Log) throws -> Void = { _ in }
    ) throws -> (places: [Int], matches: Int) {
        var rest = request.from..<(request.until ?? log.node.replica.ledger.nextSequence)
        var places: [Int] = []
        var matches = 0
        while !rest.isEmpty {
            var request = request
            (request.from, request.until) = (rest.lowerBound, rest.upperBound)
            log.node.query(1, .slice(request))
            log.node.turn()
            try meanwhile(&log)
            let slice = try #require(try log.node.slices().first)
            try #require(slice.head.outcome == .found)
            places += slice.places.map { Int($0.sequence.value) }
            matches += Int(slice.matchCount)
            #expect(slice.matchCount <= request.matchLimit)
            let next = slice.head.next
            try #require(rest.contains(next) || next == rest.upperBound)
            try #require(next != (request.isFalling ? rest.upperBound : rest.lowerBound))
            rest = request.isFalling ? rest.lowerBound..<next : next..<rest.upperBound
        }
        return (places, matches)
    }

    @Test(arguments: 0..<UInt64(sampleSize(4)))
    func `slices have what a naive filter finds, both ways, while events come and go`(
        seed: UInt64
    ) throws {
        var random = RandomSource(seed: seed)
        var log = try Log()
        while log.events.count < 260 { try log.post(1 + random.below(5), &random) }
        #expect(log.node.replica.catalogue.archive.segments.count > 10)
        var found = 0
        for round in 0..<60 {
            let (filter, accepts) = try conditions(log, &random)
            var request = SliceRequest(
                from: .zero, until: nil, form: .places, byteLimit: .max, filter: filter)
            request.isFalling = random.below(2) == 0
            request.matchLimit = [1, 7, .max][random.below(3)]
            let end = log.events.count
            let isOfNewest = random.below(2) == 0
            if isOfNewest { request.filter.newestBefore = Sequence(UInt64(end)) }
            request.until = Sequence(UInt64(end))
            // Erased events are not expected, and administrative events are not requested.
            var expected = log.events.indices.filter { place in
                !log.erased.contains(log.events[place].id) && accepts(log.events[place])
                    && (!isOfNewest || log.isNewest(place, before: end))
            }
            if request.isFalling { expected.reverse() }
            var posts = RandomSource(seed: seed &+ UInt64(round))
            let (places, matches) = try read(request, &log) { log in
                if round % 3 == 0, log.events.count < 600 { try log.post(2, &posts) }
            }
            #expect(places == expected, "\(request)")
            #expect(matches == expected.count)
            found += matches
        }
        #expect(found > 500)
    }

    @Test(arguments: [false, true])
    func `an erasure between two slices takes what is not shown yet`(isFalling: Bool) throws {
        var random = RandomSource(seed: 9)
        var log = try Log()
        while log.events.count < 150 { try log.post(3, &random) }
        let end = log.events.count
        let expected = log.events.indices.filter { log.isNewest($0, before: end) }
        var request = SliceRequest(
            from: .zero, until: Sequence(UInt64(end)), form: .rows, byteLimit: .max,
            filter: EventFilter())
        request.filter.newestBefore = Sequence(UInt64(end))
        request.isFalling = isFalling
        request.matchLimit = 5
        let victim = log.events[isFalling ? expected[3] : expected[expected.count - 3]].id
        var slices = 0
        let (places, _) = try read(request, &log) { log in
            slices += 1
            guard slices == 3 else { return }
            log.node.command(1, .erase(uniqueID: Array("id \(victim)".utf8), reason: "asked for"))
            log.node.turn()
            try log.node.write()
            log.node.command(2, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
            log.node.turn()
            try log.node.write()
        }
        let left = expected.filter { log.events[$0].id != victim }
        #expect(places == (isFalling ? left.reversed() : left))
    }

    @Test func `a query shows erased events exactly where its filter does`() throws {
        var random = RandomSource(seed: 2)
        var log = try Log()
        while log.events.count < 90 { try log.post(3, &random) }
        let victim: [UInt8] = Array("id \(log.events[50].id)".utf8)
        log.node.command(1, .erase(uniqueID: victim, reason: "asked for"))
        log.node.turn()
        try log.node.write()
        let since: Timestamp = log.events[20].recordedAt
        var request = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: .max, filter: EventFilter())
        var plain: SliceRequest = request
        plain.filter.recordedSince = since
        let expected: [Int] = try read(plain, &log).places
        #expect(expected.contains(50))
        request.filter.require(.term(.recorded(since...Timestamp(microseconds: .max))))
        #expect(try read(request, &log).places == expected)
        request.filter.require(.not(.term(.exact(.hostName, []))))
        let kept: [Int] = expected.filter { log.events[$0].id != log.events[50].id }
        #expect(try read(request, &log).places == kept)
    }

    @Test(arguments: [false, true])
    func `a costly query ends its slice within an entry`(isFalling: Bool) throws {
        var node = try ScriptedNode(members: 1, segmentBytes: 1 << 20)
        try node.lead()
        var payload: [UInt8] = []
        Submit.begin(batch: 1, in: &payload)
        for number in 0..<5 {
            Submit.appendItem(expected: nil, to: &payload)
            payload +=
                EventDraft.content(
                    uniqueID: Array("id \(number)".utf8), note: 2, padding: 60_000,
                    token: ScriptedNode.administrator, hash: SHA256()
                ).draft
        }
        try node.replica.submit(
            0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
        node.turn()
        try node.write()
        var request = SliceRequest(
            from: .zero, until: nil, form: .count, byteLimit: .max, filter: EventFilter())
        request.isFalling = isFalling
        let term: QueryExpression = .term(.text(TextCondition(term: "{", in: .notes)))
        for (termCount, readCount) in [(1, 5), (256, 2)] {
            request.filter.query = .all(Array(repeating: term, count: termCount))
            node.query(1, .slice(request))
            node.turn()
            let slice: Slice = try #require(try node.slices().first)
            #expect(Int(slice.matchCount) == readCount)
            #expect(Int(slice.head.next.value) == (isFalling ? 5 - readCount : readCount))
        }
    }

    @Test func `replaced revisions in memory do not use up a slice`() throws {
        var node = try ScriptedNode(members: 1)
        try node.lead()
        let jobs = (1...100).map { ScriptedNode.Event(id: "job \($0)", note: 1) }
        let ends = (1...100).map { ScriptedNode.Event(id: "job \($0)", note: 2) }
        try node.submit(1, jobs + [.init(id: "alone", note: 1)] + ends)
        node.turn()
        try node.write()
        var request = SliceRequest(
            from: .zero, until: nil, form: .places, byteLimit: .max, filter: EventFilter())
        request.filter.newestBefore = .greatest
        request.matchLimit = 2
        node.query(1, .slice(request))
        node.turn()
        let slice = try #require(try node.slices().first)
        #expect(slice.places.map(\.sequence) == [Sequence(100), Sequence(101)])
        #expect(slice.head.next == Sequence(102))
    }

    @Test func `events are read by their sequences, in whole rows and in summaries`() throws {
        var random = RandomSource(seed: 3)
        var log = try Log()
        while log.events.count < 90 { try log.post(3, &random) }
        var request = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: .max, filter: EventFilter())
        request.named = [4, 50, 51, 88].map { Sequence($0) }
        log.node.query(1, .slice(request))
        log.node.turn()
        let whole = try #require(try log.node.slices().first)
        #expect(whole.places.map(\.sequence) == request.named)
        request.form = .summaries
        log.node.query(1, .slice(request))
        log.node.turn()
        let slice = try #require(try log.node.slices().first)
        let lines = slice.rows.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
        let event = log.events[4]
        #expect(lines.count == 4)
        #expect(
            lines[0].hasPrefix(
                "{\"unique_id\":\"id \(event.id)\",\"script_name\":\"\(event.scriptName)\","))
        #expect(lines[0].contains("\"sequence\":4,\"revision\":"))
        #expect(!lines[0].contains("host_name"))
    }

    @Test func `a unique_id is found by the index, the newest revision first if need be`() throws {
        var random = RandomSource(seed: 5)
        var log = try Log()
        while log.events.count < 200 { try log.post(4, &random) }
        let wanted = log.events[100].id
        let expected = log.events.indices.filter { log.events[$0].id == wanted }
        for isFalling in [false, true] {
            var request = SliceRequest(
                from: .zero, until: nil, form: .places, byteLimit: .max, filter: EventFilter())
            request.filter.uniqueID = Array("id \(wanted)".utf8)
            request.isFalling = isFalling
            log.node.query(1, .slice(request))
            log.node.turn()
            let slice = try #require(try log.node.slices().first)
            let places = slice.places.map { Int($0.sequence.value) }
            #expect(places == (isFalling ? expected.reversed() : expected))
        }
    }
}
