import Bytes
import Columns
import Ledger
import PeerWire
import Reading
import SegmentLog
import Simulation
import Testing

@testable import Records
@testable import Replica
@testable import Times

/// A node with columns, drawn events, and reads that are compared with the scan.
struct ColumnNode {
    static let day: UInt64 = 86_400_000_000

    var node: ScriptedNode
    var events: DrawnEvents
    /// Reads that the columns took part in, and the matches of all reads.
    private(set) var columnReads: Int = 0
    private(set) var matchCount: Int = 0

    var store: ColumnStore { get throws { try #require(node.source.columns) } }
    var archive: Manifest { node.replica.catalogue.archive }
    var files: [String] { node.disk.names.filter(FileName.isColumns) }
    var missingCount: UInt32? { node.replica.status(now: node.now).columns?.missingSegments }

    init(seed: UInt64, _ settings: ColumnSettings = .small, writesFiles: Bool = true) throws {
        events = DrawnEvents(seed: seed)
        node = try ScriptedNode(members: 1, segmentBytes: 4_096, columns: settings)
        node.stallsColumnTasks = !writesFiles
        try node.lead()
    }

    mutating func restart() throws {
        let (now, ahead, posts): (Instant, Int64, UInt64) = (node.now, node.clockAhead, node.posts)
        node = try ScriptedNode(on: node.disk, settings: node.settings)
        (node.now, node.clockAhead, node.posts) = (now, ahead, posts)
        try node.lead()
    }

    // MARK: Writing

    /// One entry. `isWritten`: the log writer and the maintainer do their work.
    mutating func post(_ ids: [String], isWritten: Bool = true) throws {
        var payload: [UInt8] = []
        node.posts += 1
        Submit.begin(batch: node.posts, in: &payload)
        for (number, id) in ids.enumerated() {
            Submit.appendItem(expected: nil, to: &payload)
            payload += events.record(
                id: id, number: Int(node.posts) * 100 + number,
                writtenBy: ScriptedNode.administrator.description)
        }
        try node.replica.submit(
            0..<payload.count, in: payload.span, from: ScriptedNode.gateway, &node.current)
        node.turn()
        if isWritten { try node.write() }
        node.pass(7)
    }

    mutating func post(entries: Int, ids: Range<Int> = 0..<30) throws {
        for _ in 0..<entries {
            let count: Int = 1 + events.random.below(4)
            try post(
                (0..<count).map { _ in "id \(ids.lowerBound + events.random.below(ids.count))" })
        }
    }

    /// Carries out a command, and compares `reads` reads after each round of its work.
    mutating func run(_ change: DirectoryCommand.Change, reads: Int = 0) throws {
        node.posts += 1
        node.command(node.posts, change)
        var idleRounds: Int = 0
        while idleRounds < 12 {
            node.turn()
            let isIdle: Bool = node.tasks.isEmpty && node.maintenance.isEmpty
            idleRounds = isIdle ? idleRounds + 1 : 0
            if isIdle { node.pass(100) }
            _ = try node.round()
            if !isIdle { try compare(reads: reads) }
        }
        #expect(try node.replies().count == 1)
    }

    // MARK: Reading

    mutating func compare(reads: Int) throws {
        for _ in 0..<reads { try compare(drawRequest()) }
    }

    /// A count of the newest revisions.
    var count: SliceRequest {
        var filter = EventFilter()
        filter.newestBefore = .greatest
        return SliceRequest(from: .zero, until: nil, form: .count, byteLimit: .max, filter: filter)
    }

    private mutating func drawRequest() -> SliceRequest {
        let end: UInt64 = node.replica.ledger.nextSequence.value
        let now: Int64 = node.wall.microseconds
        var request: SliceRequest = count
        request.filter = events.filter(recorded: now - 9_000_000...now)
        if !events.oneIn(5) {
            request.filter.newestBefore =
                events.oneIn(3) ? Sequence(events.random.below(end + 1)) : .greatest
        }
        if events.oneIn(4) { request.from = Sequence(events.random.below(end + 1)) }
        if events.oneIn(4) { request.until = Sequence(events.random.below(end + 2)) }
        request.form = events.pick([
            .count, .aggregate, .aggregate, .runs, .places, .summaries, .export,
        ])
        if request.form == .export {
            request.export.includesRemoved = events.oneIn(2)
            return request
        }
        request.isFalling = events.oneIn(2)
        request.matchLimit = events.pick([.max, .max, 9])
        if request.form == .runs {
            request.runs.since = Timestamp(microseconds: Int64(events.random.below(99)) << 31)
        }
        guard request.form == .aggregate else { return request }
        request.grouping.attributes = events.pick([[], [.hostName], [.updatedIn, .application]])
        request.grouping.hasPercentiles = request.matchLimit == .max
        if events.oneIn(2) {
            request.grouping.buckets = TimeBuckets(.day, in: .utc)
            request.grouping.hasCells = events.oneIn(2)
        }
        return request
    }

    /// Returns the slices with columns.
    @discardableResult
    mutating func compare(_ request: SliceRequest) throws -> [Slice] {
        let before: Int = try store.statistics.filteredBlocks
        let found: [Slice] = try read(request)
        if try store.statistics.filteredBlocks > before { columnReads += 1 }
        let source: ArchiveSource<SimulatedDisk> = node.source
        node.source = ArchiveSource(disk: node.disk)
        let expected: [Slice] = try read(request)
        node.source = source
        let results: [[String]] = try [found, expected].map { try Self.result($0, request) }
        #expect(results[0] == results[1], "\(request)")
        matchCount += found.reduce(0) { $0 + Int($1.matchCount) }
        return found
    }

    private mutating func read(_ request: SliceRequest) throws -> [Slice] {
        var request: SliceRequest = request
        let end: Sequence = node.replica.ledger.nextSequence
        var slices: [Slice] = []
        while true {
            node.replica.query(
                Query(id: 1, consistency: .stale, subject: .slice(request)),
                from: ScriptedNode.gateway, &node.current)
            node.turn()
            let slice: Slice = try #require(try node.slices().first)
            slices.append(slice)
            try #require(slice.head.outcome == .found && slice.matchCount <= request.matchLimit)
            let (next, until): (Sequence, Sequence) = (
                slice.head.next, min(request.until ?? end, end)
            )
            if request.isFalling ? next <= request.from : next >= until { return slices }
            try #require(request.isFalling ? next < until : next > request.from)
            if request.isFalling { request.until = next } else { request.from = next }
        }
    }

    /// The part of the result that does not depend on where the slices end.
    private static func result(_ slices: [Slice], _ request: SliceRequest) throws -> [String] {
        var lines: [String] = ["\(slices[0].head.horizon as Any)"]
        guard request.form != .export else {
            let exports: [ExportSlice] = slices.compactMap { ExportSlice($0) }
            // A range of expired events may be cut in two.
            let rows: [ArraySlice<UInt8>] = exports.flatMap(\.rows).split(separator: 0x0A)
                .filter { !$0.starts(with: "{\"expired\"".utf8) }
            let counts: [UInt64] = [
                exports.reduce(0) { $0 + UInt64($1.compactedCount) },
                exports.reduce(0) { $0 + UInt64($1.erasedCount) },
                slices.reduce(0) { $0 + $1.head.expiredCount },
            ]
            return lines + ["\(counts)"] + rows.map { String(decoding: $0, as: UTF8.self) }
        }
        lines.append("\(slices.reduce(0) { $0 + $1.matchCount })")
        lines += slices.flatMap(\.places).map { "\($0.sequence) \($0.startedAt.microseconds)" }
        if request.form == .runs { return try lines + runs(in: slices, seed: request.runs.seed) }
        guard request.form == .aggregate else {
            return lines + [String(decoding: slices.flatMap(\.rows), as: UTF8.self)]
        }
        var aggregate = Aggregate(request.grouping)
        for slice in slices { try aggregate.merge(slice.rows.span) }
        return lines + figures(of: aggregate)
    }

    /// Each series with its earlier and its listed runs.
    private static func runs(in slices: [Slice], seed: UInt64) throws -> [String] {
        var parts: [RevisionKey: [RunSeries]] = [:]
        for slice in slices {
            let rows: [UInt8] = slice.rows
            for part in try RunSeries.list(rows.span, seed: seed) {
                parts[part.key, default: []].append(part)
            }
        }
        return parts.sorted { $0.key < $1.key }.map { (_, list) -> String in
            let earlier: UInt32 = list.reduce(0) { $0 + $1.earlierCount }
            let last: Timestamp = list.map(\.lastEarlierStart).max() ?? .absent
            let runs: [String] = list.flatMap(\.runs).map {
                "\($0.sequenceNumber) \($0.start) \($0.duration) \($0.isFailed)"
            }
            return "\(list[0].script) \(list[0].hostName) \(earlier) \(last.microseconds) \(runs)"
        }
    }

    private static func figures(of aggregate: Aggregate) -> [String] {
        func text(_ group: Int, _ table: SumTable) -> String {
            let sum: RunSum = table[group]
            return
                "\(sum.count) \(sum.finished) \(sum.failed) \(sum.microseconds) \(sum.longestAt) "
                + "\(sum.starts?.lowerBound.microseconds ?? 0) \(table.percentile(50, of: group) ?? 0)"
        }
        func text(_ buckets: [TimeBuckets.Key: Int]) -> [String] {
            buckets.sorted { $0.key < $1.key }.map {
                "\($0.key): \(text($0.value, aggregate.table))"
            }
        }
        var lines: [String] = [text(0, aggregate.total())] + text(aggregate.buckets)
        for values in aggregate.values {
            for index in 0..<values.count {
                let group: Int = values.group(at: index)
                lines.append("\(Array(values.value(at: index))): \(text(group, aggregate.table))")
                lines += text(aggregate.cells(of: [group])[group] ?? [:])
            }
        }
        return lines
    }
}
