import Bytes
import CommandLine
import EventFiles
import HTTPWire
import JSON
import Records

/// The start and stop that an export states in UTC, for a row whose texts depend on a time zone or date order.
struct ExportedTimes {
    private let moments: [Timestamp]
    private let members: EventMembers

    /// nil for other rows, and for those whose dates were edited.
    init?(_ members: EventMembers) {
        let stated = members.recordedTimes
        guard !stated.isEmpty else { return nil }
        let texts = members.times
        let written = DateEvidence.parsed(texts)
        guard written.contains(where: \.dependsOnConventions),
            !DateEvidence.orders(of: texts, recordedAs: stated).isEmpty
        else { return nil }
        let moments = zip(stated, written).compactMap { Self.moment($0, writtenAs: $1) }
        guard moments.count == texts.count else { return nil }
        (self.moments, self.members) = (moments, members)
    }

    /// A table has UTC only to the millisecond, so the fraction comes from the row's own text.
    private static func moment(_ text: [UInt8], writtenAs written: WrittenTime) -> Timestamp? {
        guard let stated = try? WrittenTime(text.span, 0..<text.count),
            var time = try? stated.civil(.yearFirst),
            let local = DateOrder.allCases.compactMap({ try? written.civil($0) }).first
        else { return nil }
        time.microsecond = local.microsecond
        return time.timestamp(secondsAhead: stated.secondsAheadOfUTC ?? 0)
    }

    /// Whether an event in a response has these times.
    func match(_ response: JSONAnswer, _ event: Int) -> Bool {
        [response.text("start_time_utc", event), response.text("stop_time_utc", event)]
            .compactMap { RFC3339.timestamp($0) } == moments
    }

    /// The row with its times in UTC.
    var event: [UInt8] {
        var members = members
        for (name, moment) in zip(["start_time", "stop_time"] as [StaticString], moments) {
            members.set(name, toText: RFC3339.text(moment))
        }
        return members.bytes
    }
}

/// Finds the rows of an export that get other times here than they had in their source.
package struct TimeComparison {
    /// Sequences between two wanted rows that one read passes over.
    private static let gapLimit: UInt64 = 16

    let preview: EventPreview

    package init(preview: EventPreview) { self.preview = preview }

    /// The rows that the gateway would refuse or read as other times, by position, with their times in UTC.
    package func misread(_ events: [[UInt8]], order: DateOrder?) throws -> [Int: [UInt8]] {
        var members = EventMembers()
        var rows: [(position: Int, content: [UInt8], times: ExportedTimes)] = []
        for (position, event) in events.enumerated() {
            guard members.read(event), let times = ExportedTimes(members) else { continue }
            rows.append((position, members.bytes, times))
        }
        guard !rows.isEmpty else { return [:] }
        let results = try preview.results(of: rows.map(\.content), dateOrder: order).results
        var found: [Int: [UInt8]] = [:]
        for (row, result) in zip(rows, results) {
            if case .event(let response, let data) = result, row.times.match(response, data) {
                continue
            }
            found[row.position] = row.times.event
        }
        return found
    }

    /// The same for duplicates, which keep the times of the zone that applied when they were recorded.
    func misrecorded(_ events: [[UInt8]], _ posted: [PostedRow]) throws -> [Int: [UInt8]] {
        var members = EventMembers()
        var wanted: [UInt64: [(position: Int, times: ExportedTimes)]] = [:]
        for (position, row) in posted.enumerated() {
            guard case .duplicate(let sequence) = row.answer, sequence < UInt64(Int64.max),
                members.read(events[position]), let times = ExportedTimes(members)
            else { continue }
            wanted[sequence, default: []].append((position, times))
        }
        var found: [Int: [UInt8]] = [:]
        for range in Self.ranges(covering: wanted.keys.sorted()) {
            let target = "/v1/events?from=\(range.lowerBound)&until=\(range.upperBound)"
            for line in try preview.exchange(HTTPRequest(target: target)).body.split(
                separator: 0x0A)
            {
                let stored = try JSONAnswer(Array(line))
                let root = stored.document.root
                let rows = UInt64(stored.text("sequence", root)).flatMap { wanted[$0] } ?? []
                for row in rows where !row.times.match(stored, root) {
                    found[row.position] = row.times.event
                }
            }
        }
        return found
    }

    private static func ranges(covering sequences: [UInt64]) -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        for sequence in sequences {
            let isNear = ranges.last.map { sequence - $0.upperBound <= gapLimit } ?? false
            let start = isNear ? ranges.removeLast().lowerBound : sequence
            ranges.append(start..<sequence + 1)
        }
        return ranges
    }

    static let conversionNote: String =
        "note: the time zone or date order here may differ from the source's, so such times are copied "
        + "in UTC. Before programs post to this cluster, set both as in the source with `daybook "
        + "application update`. Otherwise their times shift, and a repeated start reopens its run"

    static func refusal(line: UInt64) -> CommandFailure {
        CommandFailure(
            .refused,
            "rows such as line \(line) would get other times here than the export states, because the "
                + "time zone or date order differs. To keep the export's times, add --copy")
    }
}
