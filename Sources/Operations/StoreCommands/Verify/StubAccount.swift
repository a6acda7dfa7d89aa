import Bytes
import Records
import SegmentInspection
import SegmentLog

// Invariants:
// - a stub is proven only by a record that the checkpoint covers and that comes later in the log
// - expired events are proven like stubs, and must be older than the bound of some expiry. That need
//   not be the record with their digest: digests are cumulative, and periods can grow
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
        /// The sequence of that record.
        var record: UInt64?
        /// The cause of the first signed record, if that only found the stubs already there.
        var baselineCause: String?
        /// The cause of an earlier record that found some of them already there. Records have only
        /// digests, so it is unknown which.
        var earlierBaselineCause: String?
        /// The digest in the segment's previous removal record.
        var previousDigest: Digest?

        /// How a verdict names the cause of stubs that the log calls `label`.
        func cause(_ label: String) -> String {
            baselineCause ?? earlierBaselineCause.map { "\(label) or \($0)" } ?? label
        }
    }

    struct Segment {
        let file: SegmentFile
        var digests: RemovalRange?
        /// Digests that its compacted stubs may have had before recent erasures took some of them.
        var earlierCompacted: [Digest] = []
        /// From its first stub to its last.
        var span: Range<UInt64>
        var compacted: Group = .init()
        var erased: Group = .init()
        var erasedSequences: [UInt64] = []
        /// Expired stubs and the events of pruned runs.
        var expired: Group = .init()
        /// The newest times of both kinds.
        var lastExpiredStubAt: Timestamp?
        var lastPrunedAt: Timestamp?
    }

    /// In log order; only those with stubs.
    private(set) var segments: [Segment] = []
    /// For erased stubs and hidden events: the record of an erasure that names them.
    private var erasures: [UInt64: Evidence] = [:]
    /// Events that the state table hides, and that are no erased stubs.
    private var hidden: Set<UInt64>
    /// For each recently erased revision: its round, from the newest, and whether it is its event's last.
    private var recent: [UInt64: (round: Int, isLast: Bool)] = [:]
    private var bitmaps: RemovalBitmaps?
    private let signedSize: UInt64
    /// The latest bounds of all expiries so far: of the cluster, and of it or any application.
    private var clusterBound: Timestamp = .init(microseconds: .min)
    private var applicationBound: Timestamp = .init(microseconds: .min)

    /// The checkpoint covers the first `signedSize` events.
    init(signedSize: UInt64, hidden: [Sequence], erasureRounds: [[[Sequence]]]) {
        self.signedSize = signedSize
        self.hidden = Set(hidden.map(\.value))
        for sequence in hidden { erasures[sequence.value] = Evidence.missing }
        for (round, events) in erasureRounds.enumerated() {
            for revisions in events {
                for sequence in revisions {
                    recent[sequence.value] = (round, sequence == revisions.last)
                }
            }
        }
    }

    // MARK: Reading the log

    mutating func add(_ stub: RecordStub, at sequence: Sequence, in file: SegmentFile) {
        let number: UInt64 = sequence.value
        let last: Int = extend(file, by: number..<(number + 1))
        bitmaps?.insert(stub, at: sequence)
        switch stub {
        case .compacted: segments[last].compacted.count += 1
        case .erased:
            segments[last].erased.count += 1
            segments[last].erasedSequences.append(number)
            erasures[number] = Evidence.missing
            hidden.remove(number)
        case .expired:
            segments[last].expired.count += 1
            segments[last].lastExpiredStubAt = stub.recordedAt
        }
    }

    /// `previousTime` is the signed time of the last event before the run. The run's own is not signed.
    mutating func add(_ run: PrunedRun, after previousTime: Timestamp?, in file: SegmentFile) {
        let sequences: Range<Sequence> = run.sequences
        let last: Int = extend(file, by: sequences.lowerBound.value..<sequences.upperBound.value)
        bitmaps?.insert(expired: sequences)
        segments[last].expired.count += UInt64(run.count)
        let times: [Timestamp?] = [segments[last].lastPrunedAt, previousTime, run.lastRecordedAt]
        segments[last].lastPrunedAt = times.compactMap { $0 }.max()
    }

    /// Returns the segment's index in `segments`.
    private mutating func extend(_ file: SegmentFile, by removed: Range<UInt64>) -> Int {
        if segments.last?.file.firstIndex != file.firstIndex {
            segments.append(Segment(file: file, span: removed))
            bitmaps = file.descriptor.map { RemovalBitmaps($0.firstSequence..<$0.nextSequence) }
        }
        let last: Int = segments.count - 1
        segments[last].span = segments[last].span.lowerBound..<removed.upperBound
        return last
    }

    /// An erasure turns compacted stubs into erased ones, and a backup may end before the new digest is
    /// recorded and signed. The earlier record proves the other stubs, because it covers more. It has
    /// an erased event's earlier revisions after `latest`, and all of them after `newer-than`.
    mutating func endSegment() {
        guard let bitmaps = bitmaps.take() else { return }
        let last = segments.count - 1
        segments[last].digests = bitmaps.range
        let erased = segments[last].erasedSequences
        var (earlier, all) = (bitmaps, bitmaps)
        for round in Set(erased.compactMap { recent[$0]?.round }).sorted() {
            for number in erased where recent[number]?.round == round {
                all.insert(Resource.stub, at: Sequence(number))
                if recent[number]?.isLast == false {
                    earlier.insert(Resource.stub, at: Sequence(number))
                }
            }
            segments[last].earlierCompacted += [earlier.range.compacted, all.range.compacted]
        }
    }

    /// Takes an administrative event, which may be the record of a removal or an erasure.
    mutating func add(
        _ record: RecordView, in bytes: Span<UInt8>, at sequence: Sequence, recordedAt: Timestamp
    ) {
        let evidence: Evidence = sequence.value < signedSize ? .signed : .unsigned
        let named: [Sequence]? = RemovalRecord.erasedSequences(
            of: record, in: bytes, sequence: sequence)
        for erased in named ?? [] {
            erasures[erased.value] = erasures[erased.value].map { max($0, evidence) }
        }
        guard let removal = RemovalRecord(record, in: bytes, sequence: sequence) else { return }
        raiseBounds(by: removal, recordedAt: recordedAt)
        func take(_ digest: Digest, own: Digest, empty: Digest?, _ group: inout Group) {
            guard evidence > group.evidence else { return }
            if digest == own {
                group.evidence = evidence
                group.record = sequence.value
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
            let isEarlier =
                !removal.isBaseline && segments[index].earlierCompacted.contains(range.compacted)
            let compacted = isEarlier ? range.compacted : own.compacted
            take(range.compacted, own: compacted, empty: empty, &segments[index].compacted)
            take(range.erased, own: own.erased, empty: empty, &segments[index].erased)
            guard let expired = range.expired, let ownExpired = own.expired else { continue }
            take(expired, own: ownExpired, empty: nil, &segments[index].expired)
        }
    }

    /// A baseline has no bound. It vouches for what had expired by its own time.
    private mutating func raiseBounds(by removal: RemovalRecord, recordedAt: Timestamp) {
        if removal.isBaseline, removal.ranges.contains(where: { $0.expired != nil }) {
            clusterBound = max(clusterBound, recordedAt)
        } else if removal.cause == CompactionPolicy.expire.slug, let bound = removal.timeBound {
            clusterBound = max(clusterBound, bound)
        }
        applicationBound = max(
            applicationBound, clusterBound, removal.applicationBound ?? clusterBound)
    }

    // MARK: Results

    /// The segment's erased stubs whose best record is `evidence`.
    func erased(in segment: Segment, with evidence: Evidence) -> [UInt64] {
        segment.erasedSequences.filter {
            max(erasures[$0] ?? .missing, segment.erased.evidence) == evidence
        }
    }

    var expiredCount: UInt64 { segments.reduce(0) { $0 + $1.expired.count } }

    /// Whether one of the segment's expired events is newer than every recorded expiry allows.
    func hasExpiredEarly(_ segment: Segment) -> Bool {
        segment.lastPrunedAt ?? clusterBound > clusterBound
            || segment.lastExpiredStubAt ?? applicationBound > applicationBound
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
            if segment.expired.evidence == .signed {
                counts[segment.expired.cause("expired"), default: 0] += segment.expired.count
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
