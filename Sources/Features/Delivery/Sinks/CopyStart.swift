import Bytes
package import Records

/// The moment at which a reader of removals began at sequence 0.
///
/// A restart row from before that moment is not for this reader, who would otherwise start again for ever.
package enum CopyStart: Sendable {
    /// The end of the log when a replay began.
    case sequence(Sequence)
    /// The time of the command that created or rewound a subscription or sink.
    case time(Timestamp)

    /// `rows` without the restart rows from before this moment.
    package func droppingEarlierRestarts(from rows: [UInt8]) -> [UInt8] {
        var kept = rows
        for line in Self.restarts(in: rows).reversed() where isAfter(line, of: rows.span) {
            kept.removeSubrange(line.lowerBound..<min(line.upperBound + 1, kept.count))
        }
        return kept
    }

    /// Where the restart rows are, without their line feeds.
    static func restarts(in rows: [UInt8]) -> [Range<Int>] {
        SinkEncoder.lines(of: rows.span).filter {
            RemovalRow.kind(ofRow: rows.span.extracting($0)) == .restart
        }
    }

    private func isAfter(_ line: Range<Int>, of rows: Span<UInt8>) -> Bool {
        switch self {
        case .sequence(let end): return RowSequence(rows.extracting(line)).value < end.value
        case .time(let time):
            var facts = EventFacts()
            facts.read(line, of: rows)
            return facts.recordedAt(rows) < time
        }
    }
}
