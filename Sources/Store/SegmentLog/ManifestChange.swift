import Bytes
import Records

/// The difference between two manifests. A manifest file begins with the change from an empty
/// manifest.
struct ManifestChange {
    let version: UInt64
    let compactedThrough: LogIndex
    /// The indexes of the segments that `segments` replace.
    let replaced: Range<Int>
    let segments: [SegmentDescriptor]
    /// The Raft terms to append to the manifest, each with the index of its first entry.
    let termRuns: [Manifest.TermRun]

    /// Computes the difference. The term runs of `earlier` must be a prefix of those of `later`.
    init(from earlier: Manifest, to later: Manifest) {
        let (old, new): ([SegmentDescriptor], [SegmentDescriptor]) = (
            earlier.segments, later.segments
        )
        let head: Int = zip(old, new).prefix { $0 == $1 }.count
        let tail: Int = zip(old[head...].reversed(), new[head...].reversed()).prefix { $0 == $1 }
            .count
        version = later.version
        compactedThrough = later.compactedThrough
        replaced = head..<(old.count - tail)
        segments = Array(new[head..<(new.count - tail)])
        termRuns = Array(later.termRuns.dropFirst(earlier.termRuns.count))
    }

    init(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, isFirst: Bool, countsSeals: Bool
    ) throws(ByteDefect) {
        version = try cursor.counter(bytes)
        compactedThrough = LogIndex(try cursor.counter(bytes))
        let start: Int = isFirst ? 0 : Int(try cursor.integer(bytes, as: UInt32.self))
        let count: Int = isFirst ? 0 : Int(try cursor.integer(bytes, as: UInt32.self))
        replaced = start..<(start + count)
        var segments: [SegmentDescriptor] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            segments.append(try SegmentDescriptor(&cursor, bytes, countsSeals: countsSeals))
        }
        var termRuns: [Manifest.TermRun] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let first = LogIndex(try cursor.integer(bytes))
            termRuns.append(
                Manifest.TermRun(firstIndex: first, term: Term(try cursor.integer(bytes))))
        }
        self.segments = segments
        self.termRuns = termRuns
    }

    func append(isFirst: Bool, countsSeals: Bool, to bytes: inout [UInt8]) {
        bytes.append(littleEndian: version)
        bytes.append(littleEndian: compactedThrough.value)
        if !isFirst {
            bytes.append(littleEndian: UInt32(replaced.lowerBound))
            bytes.append(littleEndian: UInt32(replaced.count))
        }
        bytes.append(littleEndian: UInt32(segments.count))
        for segment in segments { segment.append(countsSeals: countsSeals, to: &bytes) }
        bytes.append(littleEndian: UInt32(termRuns.count))
        for run in termRuns {
            bytes.append(littleEndian: run.firstIndex.value)
            bytes.append(littleEndian: run.term.value)
        }
    }
}
