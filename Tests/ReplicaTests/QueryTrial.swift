import Bytes
import Columns
import Crypto
import Ledger
import PeerWire
import Records
import SegmentLog
import Simulation

@testable import Replica

// Also built into `tools/fuzz`, as its target `queries`.

/// Draws a query from any bytes, and reads it to its end from a replica with compacted, sealed and
/// open segments, and for odd seeds expired ones; half of the seeds have columns.
/// The read must not trap, must advance, and must find what a filter over a list finds.
struct QueryTrial {
    struct Violation: Error, CustomStringConvertible {
        let description: String
    }

    private struct Event {
        let id: Int
        let host: String
        let startedAt: Timestamp
        let duration: UInt64?
        var sequence = Sequence.zero
        var recordedAt = Timestamp.absent
        var isCompacted = false
        var isErased = false
        var isLateStart: Bool = false

        func isStop(of other: Event) -> Bool {
            startedAt == other.startedAt && duration != nil && other.duration == nil
        }

        var uniqueID: [UInt8] { Array("id \(id)".utf8) }
    }

    /// The input as a series of choices; 0 once it is used up.
    private struct Choices {
        var bytes: ArraySlice<UInt8>

        mutating func below(_ count: Int) -> Int { Int(bytes.popFirst() ?? 0) % count }
        mutating func oneIn(_ count: Int) -> Bool { below(count) == count - 1 }
        mutating func pick<Value>(_ values: [Value]) -> Value { values[below(values.count)] }
    }

    private var node: ScriptedNode
    private var events: [Event] = []
    /// They are not in `events`.
    private var expired: [Event] = []
    private var requestID: UInt64 = 0
    private var end: Sequence { node.replica.ledger.nextSequence }

    // MARK: The store

    init(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        node = try ScriptedNode(
            members: 1, segmentBytes: 3_072, columns: seed % 4 < 2 ? .small : nil)
        try node.lead()
        try post(70, &random)
        try erase(&random)
        if seed % 2 == 1 { try expire(&random) }
        try run(.compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        for (index, event) in events.enumerated() where !isNewest(event, before: end) {
            let isReopened = current(of: event.id).map(event.isStop) ?? false
            events[index].isCompacted = event.isCompacted || !isReopened
        }
        try post(60, &random)
        try erase(&random)
        try post(7, &random)
        // The last of them may have filled its segment.
        for _ in 0..<3 where node.replica.catalogue.archive.nextSequence >= end {
            try post(1, &random)
        }
        let archive = node.replica.catalogue.archive
        try check(archive.segments.contains { $0.generation > 0 }, "nothing was compacted")
        try check(archive.segments.contains { $0.generation == 0 }, "nothing is only sealed")
        try check(archive.nextSequence < end, "nothing is in the open segment")
    }

    private mutating func post(_ count: Int, _ random: inout RandomSource) throws {
        let goal = events.count + count
        while events.count < goal {
            requestID += 1
            var payload: [UInt8] = []
            Submit.begin(batch: requestID, in: &payload)
            let batch = (0...random.below(3)).map { _ in drawEvent(&random) }
            for (number, event) in batch.enumerated() {
                Submit.appendItem(expected: nil, to: &payload)
                payload += draft(event, number: events.count + expired.count + number)
            }
            try node.replica.submit(
                0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
            node.turn()
            try node.write()
            for (var event, receipt) in zip(batch, try node.answers().flatMap(\.receipts)) {
                try check(receipt.verdict == .appended, "a post got \(receipt.verdict)")
                let isLate = current(of: event.id)?.isStop(of: event) == true
                try check(isLate == (receipt.currentRevision != nil), "the receipt of \(event)")
                (event.sequence, event.recordedAt) = (receipt.sequence, receipt.recordedAt)
                event.isLateStart = isLate
                events.append(event)
            }
            node.pass(7)
        }
    }

    private func drawEvent(_ random: inout RandomSource) -> Event {
        var id = random.below(40)
        while events.contains(where: { $0.id == id && $0.isErased }) { id += 1 }
        if let last = current(of: id), random.below(3) == 0 {
            return Event(id: id, host: last.host, startedAt: last.startedAt, duration: nil)
        }
        return Event(
            id: id, host: "host \(events.count / 40 + random.below(2))",
            startedAt: Timestamp(microseconds: Int64(events.count + random.below(20)) * 1_000_000),
            duration: random.below(3) == 0 ? nil : UInt64(random.below(4)) * 1_000_000)
    }

    private func draft(_ event: Event, number: Int) -> [UInt8] {
        var parameters = EventParameters()
        var values: [UInt8] = []
        func add(_ text: String) -> Range<Int> {
            defer { values += text.utf8 }
            return values.count..<values.count + text.utf8.count
        }
        parameters.uniqueID = add("id \(event.id)")
        parameters.scriptName = add("script")
        parameters.hostName = add(event.host)
        parameters.fileName = add("file")
        parameters.startTime = add("start \(number)")
        parameters.startedAt = event.startedAt
        if let duration = event.duration {
            parameters.stopTime = add("stop")
            parameters.stoppedAt = event.startedAt.advanced(byMicroseconds: Int(duration))
        }
        var draft: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array("planox2".utf8),
            writtenBy: Array(ScriptedNode.administrator.description.utf8), hash: SHA256(),
            to: &draft)
        return draft
    }

    private mutating func erase(_ random: inout RandomSource) throws {
        let present = events.filter { !$0.isErased }
        let victim = present[random.below(present.count)]
        try run(.erase(uniqueID: victim.uniqueID, reason: "asked for"))
        for index in events.indices where events[index].id == victim.id {
            events[index].isErased = true
        }
    }

    /// Expires the events so far, except for held ids and those that get a later revision.
    private mutating func expire(_ random: inout RandomSource) throws {
        let present: [Event] = events.filter { !$0.isErased }
        let held = NamedID(uniqueID: present[random.below(present.count)].uniqueID)
        try run(.addHold(held, reason: "court"))
        let bound: Sequence = end
        let day: UInt64 = 86_400_000_000
        node.clockAhead += 2 * numericCast(day)
        node.turn()
        try post(6, &random)
        try run(.compact(CompactionOrder(policy: .expire, keptMicroseconds: day, sealsFirst: true)))
        try run(.removeHold(held))
        let continued: Set<Int> = Set(events.filter { $0.sequence >= bound }.map(\.id))
        let isGone = { (event: Event) -> Bool in
            !event.isErased && event.uniqueID != held.uniqueID && !continued.contains(event.id)
        }
        expired = events.filter(isGone)
        events.removeAll(where: isGone)
        for (index, event) in events.enumerated() where event.sequence < bound {
            let later = events[(index + 1)...].filter { $0.id == event.id }
            let hasLateStart = later.prefix(while: \.isLateStart).contains { $0.sequence >= bound }
            events[index].isCompacted =
                event.uniqueID != held.uniqueID && (event.isLateStart || !hasLateStart)
        }
        try post(10, &random)
        let segments: [SegmentDescriptor] = node.replica.catalogue.archive.segments
        try check(segments.contains { $0.sealCount > 1 }, "no segments were merged")
    }

    private mutating func run(_ change: DirectoryCommand.Change) throws {
        requestID += 1
        node.command(requestID, change)
        for _ in 0..<20 {
            node.turn()
            try node.write()
            node.pass(100)
        }
        try check(try node.replies().map(\.outcome).count == 1, "no reply to \(change)")
    }

    // MARK: Drawing

    /// A sequence of the log or next to it, or an edge of the type.
    private func drawSequence(_ choices: inout Choices) -> Sequence {
        guard choices.oneIn(8) else { return Sequence(UInt64(choices.below(Int(end.value) + 3))) }
        return Sequence(choices.pick([0, end.value, 1 << 32, 1 << 63 - 1, 1 << 63, .max - 1]))
    }

    private func drawTime(_ choices: inout Choices, of time: (Event) -> Timestamp) -> Timestamp {
        if choices.oneIn(8) { return Timestamp(microseconds: choices.pick([.min + 1, 0, .max])) }
        return time(choices.pick(expired + events)).advanced(byMicroseconds: choices.below(3) - 1)
    }

    private func drawFilter(_ choices: inout Choices) -> EventFilter {
        var filter = EventFilter()
        if choices.oneIn(4) { filter.resources = choices.pick([.all, .administration]) }
        if choices.oneIn(3) { filter.uniqueID = Array("id \(choices.below(44))".utf8) }
        if choices.oneIn(5) { filter.hostName = Array("host \(choices.below(6))".utf8) }
        if choices.oneIn(6) { filter.since = drawTime(&choices, of: \.startedAt) }
        if choices.oneIn(6) { filter.untilTime = drawTime(&choices, of: \.startedAt) }
        if choices.oneIn(3) { filter.recordedSince = drawTime(&choices, of: \.recordedAt) }
        if choices.oneIn(3) { filter.recordedUntil = drawTime(&choices, of: \.recordedAt) }
        if choices.oneIn(8) { filter.state = choices.pick([.running, .finished, .neither]) }
        if choices.oneIn(8) { filter.longerThan = choices.pick([0, 1_000_000, .max - 1]) }
        if choices.oneIn(8) { filter.shorterThan = choices.pick([0, 2_000_000, .max - 1]) }
        if choices.oneIn(8) {
            let host = Array(choices.pick(events).host.utf8)
            filter.values = [AttributeValue(.hostName, host, isExcluded: true)]
        }
        if choices.oneIn(3) { filter.newestBefore = drawSequence(&choices) }
        return filter
    }

    private func drawRequest(_ choices: inout Choices) -> SliceRequest {
        var request = SliceRequest(
            from: choices.oneIn(2) ? drawSequence(&choices) : .zero,
            until: choices.oneIn(2) ? drawSequence(&choices) : nil,
            form: choices.pick([
                .rows, .places, .summaries, .listings, .count, .moments, .evidence,
                .aggregate,
            ]), byteLimit: choices.pick([.max, 4_096, 1]), filter: drawFilter(&choices))
        if request.form == .aggregate { request.grouping.attributes = [.updatedIn, .scriptName] }
        request.isFalling = choices.oneIn(2)
        request.matchLimit = choices.pick([.max, 7, 1])
        if choices.oneIn(8) {
            // Gateways name events only in forward reads, in ascending order.
            request.named = Set((0..<4).map { _ in drawSequence(&choices) }).sorted()
            request.isFalling = false
        }
        return request
    }

    private func drawQuery(_ choices: inout Choices, depth: Int) -> QueryExpression {
        switch choices.below(depth > 0 ? 10 : 5) {
        case 0: return .term(.finished)
        case 1: return .term(.duration(0...choices.pick([0, 1_000_000, .max])))
        case 2:
            let digit: [UInt8] = [0x30 + UInt8(choices.below(6))]
            return .term(.pattern(.hostName, TextPattern(parts: [[], digit])))
        case 3: return .term(.started(.absent...drawTime(&choices, of: \.startedAt)))
        case 4:
            let first: Timestamp = drawTime(&choices, of: \.recordedAt)
            return .term(.recorded(first...max(first, drawTime(&choices, of: \.recordedAt))))
        case 5: return .not(drawQuery(&choices, depth: depth - 1))
        case let kind:
            let operands: [QueryExpression] = (0..<2).map { _ in
                drawQuery(&choices, depth: depth - 1)
            }
            return kind < 8 ? .any(operands) : .all(operands)
        }
    }

    private func makeExport(_ request: inout SliceRequest, _ choices: inout Choices) {
        (request.form, request.isFalling, request.matchLimit) = (.export, false, .max)
        request.filter.resources = .auditEvents
        request.export.includesRemoved = choices.oneIn(2)
        if choices.oneIn(3) { request.export.rowsFrom = drawSequence(&choices) }
        guard choices.oneIn(2) else { return }
        request.export.listsRevisions = true
        request.filter.newestBefore = request.filter.newestBefore ?? end
        // The slice ends at `newestBefore`, as in a gateway's requests.
        request.until = min(request.until ?? end, request.filter.newestBefore ?? end)
    }

    // MARK: Reading

    /// Returns how many events it compared with the list.
    @discardableResult
    func run(_ input: [UInt8]) throws -> Int {
        var choices = Choices(bytes: input[...])
        var node = node
        guard !choices.oneIn(16) else { return try readEvent(&choices, from: &node) }
        var request = drawRequest(&choices)
        if request.form == .rows || request.form == .listings, choices.oneIn(2) {
            makeExport(&request, &choices)
        }
        if choices.oneIn(3) { request.filter.require(drawQuery(&choices, depth: 2)) }
        do {
            let slices: [Slice] = try read(request, from: &node)
            let missed: Sequence? = expired.last { mayHaveMatched($0, request) }?.sequence
            try check(
                missed.map { $0 < slices[0].head.horizon?.before ?? .zero } ?? true,
                "the horizon is \(slices[0].head.horizon as Any)")
            return try request.form == .export
                ? compareExport(slices, request) : compare(slices, request)
        } catch {
            throw Violation(description: "\(error), for \(request)")
        }
    }

    private func readEvent(_ choices: inout Choices, from node: inout ScriptedNode) throws -> Int {
        let id = choices.below(44)
        let revision = choices.pick([nil, 1, 2, 5, UInt32.max]).map { Revision($0) }
        let history = choices.oneIn(2)
        node.query(
            1, .event(uniqueID: Array("id \(id)".utf8), revision: revision, history: history))
        node.turn()
        let rows = try node.texts().flatMap(\.lines).count
        let stored = events.count { $0.id == id }
        let expected = history ? stored : Int(revision?.value ?? 1) <= stored ? 1 : 0
        try check(rows == expected, "\(rows) rows of id \(id), revision \(revision as Any)")
        return rows
    }

    /// Slice after slice, as a gateway does.
    private func read(_ request: SliceRequest, from node: inout ScriptedNode) throws -> [Slice] {
        var request = request
        var slices: [Slice] = []
        while true {
            node.query(1, .slice(request))
            node.turn()
            guard let slice = try node.slices().first, slice.head.outcome == .found else {
                throw Violation(description: "no response")
            }
            slices.append(slice)
            if request.form == .aggregate {
                var aggregate = Aggregate(request.grouping)
                try aggregate.merge(slice.rows.span)
                try check(aggregate.total()[0].count == slice.matchCount, "another total")
            }
            let (next, until) = (slice.head.next, min(request.until ?? end, end))
            if request.isFalling ? next <= request.from : next >= until { return slices }
            let listed: Sequence = request.export.revisionsFrom
            if request.form == .export {
                request.export.revisionsFrom = ExportSlice(slice)?.revisionsFrom ?? .zero
            }
            try check(
                request.isFalling
                    ? next < until : next > request.from || request.export.revisionsFrom > listed,
                "stuck at \(next)")
            if request.isFalling { request.until = next } else { request.from = next }
        }
    }

    private func compare(_ slices: [Slice], _ request: SliceRequest) throws -> Int {
        guard request.form != .moments, request.form != .evidence else { return 0 }
        var expected = events.filter { matches($0, request) }.map(\.sequence)
        if request.isFalling { expected.reverse() }
        // The list knows nothing of administrative events, or of what is left of erased ones.
        let showsOthers =
            request.filter.resources != .auditEvents || request.filter.acceptsErased(isNamed: true)
        if !showsOthers {
            let count = slices.reduce(0) { $0 + Int($1.matchCount) }
            try check(count == expected.count, "\(count) matches for \(expected)")
        }
        guard request.form != .count, request.form != .aggregate else {
            return 0
        }
        let known = Set(events.filter { !$0.isErased }.map(\.sequence))
        let found = slices.flatMap(\.places).map(\.sequence).filter(known.contains)
        try check(found == expected, "found \(found) for \(expected)")
        return found.count
    }

    /// Each revision that may match has a place or is counted.
    private func compareExport(_ slices: [Slice], _ request: SliceRequest) throws -> Int {
        let options: ExportOptions = request.export
        let removed: [Event] = events.filter { mayMatch(removed: $0, request) }
        let showsErased: Bool =
            options.includesRemoved || request.filter.acceptsErased(isNamed: true)
        let isShown = { (event: Event) in event.isErased ? showsErased : options.includesRemoved }
        var shown: [Event] = events.filter { matches($0, request) } + removed.filter(isShown)
        if options.listsRevisions {
            let before = request.filter.newestBefore ?? end
            shown = shown.flatMap { newest in
                newest.isErased
                    ? [newest]
                    : events.filter { $0.id == newest.id && $0.sequence < before }
            }
        }
        let expected: [Sequence] = shown.map(\.sequence).filter { $0 >= options.rowsFrom }.sorted()
        let ranges: [Range<Sequence>] = try expiredRanges(slices, request)
        let found: [Sequence] = slices.flatMap(\.places).map(\.sequence).sorted()
            .filter { !ranges.map(\.lowerBound).contains($0) }
        try check(found == expected, "found \(found) for \(expected)")
        let exports: [ExportSlice] = slices.compactMap { ExportSlice($0) }
        let counts: [Int] = [
            exports.reduce(0) { $0 + Int($1.compactedCount) },
            exports.reduce(0) { $0 + Int($1.erasedCount) },
            exports.flatMap(\.rows).count { $0 == 0x0A } - ranges.count,
        ]
        let leftOut: [Event] = removed.filter { !isShown($0) }
        let erased: Int = leftOut.count(where: \.isErased)
        let wanted: [Int] = [
            leftOut.count - erased, erased, options.listsRevisions ? 0 : found.count,
        ]
        try check(counts == wanted, "compacted, erased and rows are \(counts), not \(wanted)")
        return found.count
    }

    /// The rows of expired events. Each expired event that may match is in one, or is counted.
    private func expiredRanges(
        _ slices: [Slice], _ request: SliceRequest
    ) throws -> [Range<Sequence>] {
        let rows: [UInt8] = slices.compactMap { ExportSlice($0) }.flatMap(\.rows)
        let ranges: [Range<Sequence>] = rows.split(separator: 0x0A)
            .filter { $0.starts(with: "{\"expired\"".utf8) }
            .map { row in
                let numbers: [UInt64] = row.split { !(0x30...0x39).contains($0) }
                    .compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
                return Sequence(numbers[0])..<Sequence(numbers[1] + 1)
            }
        let isCovered = { (event: Event) -> Bool in ranges.contains { $0.contains(event.sequence) }
        }
        try check(!events.contains(where: isCovered), "\(ranges) have a stored event")
        guard request.filter.uniqueID == nil, request.named.isEmpty else { return ranges }
        let missed: [Event] = expired.filter { mayHaveMatched($0, request) }
        if request.export.includesRemoved, !request.export.listsRevisions {
            let shown: [Event] = missed.filter { $0.sequence >= request.export.rowsFrom }
            try check(shown.allSatisfy(isCovered), "\(ranges) lack an expired event")
        } else {
            let count: UInt64 = slices.reduce(0) { $0 + $1.head.expiredCount }
            try check(
                count >= missed.count && count < end.value, "\(count) of \(missed.count) expired")
        }
        return ranges
    }

    private func mayHaveMatched(_ event: Event, _ request: SliceRequest) -> Bool {
        request.from <= event.sequence && event.sequence < request.until ?? end
            && request.filter.accepts(recordedAt: event.recordedAt)
    }

    /// Whether the stub of a removed revision may match the request.
    private func mayMatch(removed event: Event, _ request: SliceRequest) -> Bool {
        let filter: EventFilter = request.filter
        // A named sequence does not say which unique_id was erased there.
        let hasID: Bool = !event.isErased || request.named.isEmpty
        let conditions: [Bool?] = [
            event.isErased || event.isCompacted, filter.accepts(recordedAt: event.recordedAt),
            request.from <= event.sequence, request.until.map { event.sequence < $0 },
            request.named.isEmpty || request.named.contains(event.sequence),
            filter.uniqueID.map { !hasID || $0 == event.uniqueID },
            filter.newestBefore.map { event.isErased || isNewest(event, before: $0) },
        ]
        return !conditions.contains(false)
    }

    private func matches(_ event: Event, _ request: SliceRequest) -> Bool {
        let (filter, host) = (request.filter, Array(event.host.utf8))
        let conditions: [Bool?] = [
            !event.isErased, !event.isCompacted, filter.resources != .administration,
            request.from <= event.sequence, request.until.map { event.sequence < $0 },
            request.named.isEmpty || request.named.contains(event.sequence),
            filter.uniqueID.map { $0 == event.uniqueID }, filter.hostName.map { $0 == host },
            filter.since.map { $0 <= event.startedAt },
            filter.untilTime.map { event.startedAt < $0 },
            filter.recordedSince.map { $0 <= event.recordedAt },
            filter.recordedUntil.map { event.recordedAt < $0 },
            filter.state == .any || filter.state == (event.duration == nil ? .running : .finished),
            filter.longerThan.map { $0 < event.duration ?? 0 },
            filter.shorterThan.map { $0 > event.duration ?? .max },
            filter.values.first.map { $0.value != host },
            filter.query?.result { holds($0, for: event) },
            filter.newestBefore.map { isNewest(event, before: $0) },
        ]
        return !conditions.contains(false)
    }

    private func holds(_ term: QueryTerm, for event: Event) -> Bool {
        switch term {
        case .duration(let range): event.duration.map { range.contains($0) } ?? false
        case .pattern(_, let pattern): event.host.utf8.last == pattern.parts[1].first
        case .started(let range): range.contains(event.startedAt)
        case .recorded(let range): range.contains(event.recordedAt)
        default: event.duration != nil
        }
    }

    private func isNewest(_ event: Event, before end: Sequence) -> Bool {
        !event.isLateStart
            && !events.contains {
                $0.id == event.id && !$0.isLateStart && event.sequence < $0.sequence
                    && $0.sequence < end
            }
    }

    private func current(of id: Int) -> Event? { events.last { $0.id == id && !$0.isLateStart } }

    private func check(_ condition: Bool, _ message: @autoclosure () -> String) throws {
        guard condition else { throw Violation(description: message()) }
    }
}
