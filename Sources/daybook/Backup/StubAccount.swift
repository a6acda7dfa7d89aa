import Bytes
import Records
import SegmentInspection
import SegmentLog

// Invariants:
// - a stub is proven only by a record that the checkpoint covers and that comes later in the log
// - any record with the segment's digest counts, not only the newest: a copy may be older than the
//   last compaction, and compactions can be undone
// - memory grows with segments and erased events, as a node's does, and not with other events

/// Matches the stubs of a log's segments with the removal and erasure records that follow them.
struct StubAccount {
    /// The best record that was found for some stubs.
    enum Evidence: Comparable { case missing, unsigned, signed }

    /// A segment's stubs of one kind.
    struct Group {
        var count: UInt64 = 0
        var evidence: Evidence = .missing
        /// The cause of the first signed record, if that only found the stubs already there.
        var baselineCause: String?
        /// The cause of an earlier record that found some of them already there. Records have only
        /// digests, so it is unknown which.
        var earlierBaselineCause: String?
        /// What the previous record of the segment says.
        var previousDigest: Digest?

        /// How a verdict names the cause of stubs that the log calls `label`.
        func cause(_ label: String) -> String {
            baselineCause ?? earlierBaselineCause.map { "\(label) or \($0)" } ?? label
        }
    }

    struct Segment {
        let file: SegmentFile
        var digests: RemovalRange?
        /// From its first stub to its last.
        var span: Range<UInt64>
        var compacted: Group = Group()
        var erased: Group = Group()
        var erasedSequences: [UInt64] = []
    }

    /// In log order; only those with stubs.
    private(set) var segments: [Segment] = []
    /// For erased stubs and hidden events: the record of an erasure that names them.
    private var erasures: [UInt64: Evidence] = [:]
    /// Events that the state table hides, and that are no erased stubs.
    private var hidden: Set<UInt64>
    private var bitmaps: RemovalBitmaps?
    private let signedSize: UInt64

    /// The checkpoint covers the first `signedSize` events.
    init(signedSize: UInt64, hidden: [Sequence]) {
        self.signedSize = signedSize
        self.hidden = Set(hidden.map(\.value))
        for sequence in hidden { erasures[sequence.value] = Evidence.missing }
    }

    // MARK: Reading the log

    mutating func add(_ stub: RecordStub, at sequence: Sequence, in file: SegmentFile) {
        let number: UInt64 = sequence.value
        if segments.last?.file.firstIndex != file.firstIndex {
            segments.append(Segment(file: file, span: number..<number))
            bitmaps = file.descriptor.map { RemovalBitmaps($0.firstSequence..<$0.nextSequence) }
        }
        let last: Int = segments.count - 1
        bitmaps?.insert(stub, at: sequence)
        segments[last].span = segments[last].span.lowerBound..<(number + 1)
        switch stub {
        case .compacted: segments[last].compacted.count += 1
        case .erased:
            segments[last].erased.count += 1
            segments[last].erasedSequences.append(number)
            erasures[number] = Evidence.missing
            hidden.remove(number)
        }
    }

    mutating func endSegment() {
        if let bitmaps { segments[segments.count - 1].digests = bitmaps.range }
        bitmaps = nil
    }

    /// Takes an administrative event, which may be the record of a removal or an erasure.
    mutating func add(_ record: RecordView, in bytes: Span<UInt8>, at sequence: Sequence) {
        let evidence: Evidence = sequence.value < signedSize ? .signed : .unsigned
        let named: [Sequence]? = RemovalRecord.erasedSequences(
            of: record, in: bytes, sequence: sequence)
        for erased in named ?? [] {
            erasures[erased.value] = erasures[erased.value].map { max($0, evidence) }
        }
        guard let removal = RemovalRecord(record, in: bytes, sequence: sequence) else { return }
        func take(_ digest: Digest, own: Digest, empty: Digest?, _ group: inout Group) {
            guard evidence > group.evidence else { return }
            if digest == own {
                group.evidence = evidence
                group.baselineCause = removal.isBaseline ? removal.cause : nil
            } else if removal.isBaseline, digest != empty, digest != group.previousDigest {
                group.earlierBaselineCause = group.earlierBaselineCause ?? removal.cause
            }
            group.previousDigest = digest
        }
        for range in removal.ranges {
            let index: Int = segments.firstPosition { $0.span.lowerBound >= range.first.value }
            guard index < segments.count, let own = segments[index].digests,
                own.sequences == range.sequences
            else { continue }
            let empty: Digest? =
                removal.isBaseline ? RemovalBitmaps(own.sequences).range.erased : nil
            take(range.compacted, own: own.compacted, empty: empty, &segments[index].compacted)
            take(range.erased, own: own.erased, empty: empty, &segments[index].erased)
        }
    }

    // MARK: Results

    /// The segment's erased stubs whose best record is `evidence`.
    func erased(in segment: Segment, with evidence: Evidence) -> [UInt64] {
        segment.erasedSequences.filter {
            max(erasures[$0] ?? .missing, segment.erased.evidence) == evidence
        }
    }

    /// Events that readers do not see although no signed erasure names them.
    var hiddenWithoutProof: SequenceList {
        SequenceList(hidden.filter { erasures[$0] != .signed }.sorted().map { $0..<($0 + 1) })
    }

    /// The numbers of proven removals, by `Group.cause`.
    var provenCounts: [String: UInt64] {
        var counts: [String: UInt64] = [:]
        for segment in segments {
            if segment.compacted.evidence == .signed {
                counts[segment.compacted.cause("compacted"), default: 0] += segment.compacted.count
            }
            for sequence in erased(in: segment, with: .signed) {
                let cause: String =
                    erasures[sequence] == .signed ? "erased" : segment.erased.cause("erased")
                counts[cause, default: 0] += 1
            }
        }
        return counts
    }
}
