import Bytes
import PeerWire
import Records

/// Feeds an `Aggregate` or a `RunTable` from a scan. A match keeps its facts in place of a row until it is known
/// to be the newest revision: duration (8), whether it failed (1), and the counted value of each wanted attribute.
enum RunFacts {
    /// Bytes in front of the values.
    private static let headBytes: Int = 9

    static func append(
        _ record: RecordView, in bytes: Span<UInt8>, _ attributes: [AttributeValue.Attribute],
        to output: inout [UInt8]
    ) {
        output.append(littleEndian: CountedRun.duration(of: record))
        output.append(EventOutcome(of: record, in: bytes) == .failed ? 1 : 0)
        for attribute in attributes {
            let range: Range<Int> = record.range(of: attribute) ?? 0..<0
            output.append(littleEndian: UInt32(range.count))
            output.append(bytes.extracting(range))
        }
    }

    /// The encoded aggregate of the matches.
    static func aggregate(_ found: FoundMatches, _ grouping: Grouping) -> [UInt8] {
        var aggregate = Aggregate(grouping)
        var runs: [CountedRun] = []
        var groups: [Int] = []
        let rows: [UInt8] = found.rows
        let facts: Span<UInt8> = rows.span
        for match in found.matches {
            runs.append(run(of: match, facts))
            var offset: Int = match.row.lowerBound + headBytes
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

    /// The encoded table of the matches, whose facts have `RunTable.attributes`.
    static func table(_ found: FoundMatches, _ selection: RunSelection) -> [UInt8] {
        var table = RunTable(selection)
        var runs: [CountedRun] = []
        var series: [Int32] = []
        let rows: [UInt8] = found.rows
        let facts: Span<UInt8> = rows.span
        for match in found.matches {
            runs.append(run(of: match, facts))
            let name: Range<Int> = match.row.lowerBound + headBytes..<match.row.upperBound
            series.append(table.index(ofSeries: facts.extracting(name)))
        }
        table.add(runs.span, series: series.span)
        var bytes: [UInt8] = []
        table.append(to: &bytes)
        return bytes
    }

    private static func run(of match: FoundMatches.Match, _ facts: Span<UInt8>) -> CountedRun {
        let offset: Int = match.row.lowerBound
        return CountedRun(
            sequence: match.place.sequence, startedAt: match.place.startedAt,
            duration: facts.littleEndian(at: offset), isFailed: facts[offset + 8] != 0)
    }
}
