import Bytes
import PeerWire
import Records

/// Feeds an `Aggregate` from a scan. A match keeps its facts in place of a row until it is known to be the
/// newest revision: duration (8), whether it failed (1), and the counted value of each wanted attribute.
enum AggregateFacts {
    static func append(
        _ record: RecordView, in bytes: Span<UInt8>, _ grouping: Grouping, to output: inout [UInt8]
    ) {
        output.append(littleEndian: CountedRun.duration(of: record))
        output.append(EventOutcome(of: record, in: bytes) == .failed ? 1 : 0)
        for attribute in grouping.attributes {
            let range: Range<Int> = record.range(of: attribute) ?? 0..<0
            output.append(littleEndian: UInt32(range.count))
            output.append(bytes.extracting(range))
        }
    }

    /// The encoded aggregate of the matches.
    static func aggregate(_ found: FoundMatches, _ grouping: Grouping) -> [UInt8] {
        var aggregate: Aggregate = Aggregate(grouping)
        var runs: [CountedRun] = []
        var groups: [Int] = []
        let rows: [UInt8] = found.rows
        let facts: Span<UInt8> = rows.span
        for match in found.matches {
            var offset: Int = match.row.lowerBound
            runs.append(
                CountedRun(
                    sequence: match.place.sequence, startedAt: match.place.startedAt,
                    duration: facts.littleEndian(at: offset), isFailed: facts[offset + 8] != 0))
            offset += 9
            for attribute in grouping.attributes.indices {
                let end: Int = offset + 4 + Int(facts.littleEndian(UInt32.self, at: offset))
                groups.append(
                    aggregate.group(of: facts.extracting(offset + 4..<end), attribute: attribute))
                offset = end
            }
        }
        aggregate.add(runs.span, groups: groups.span)
        var bytes: [UInt8] = []
        aggregate.append(to: &bytes)
        return bytes
    }
}
