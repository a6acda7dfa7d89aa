import Bytes
import Records

// Invariants:
// - every revision that a policy by age removes is in a range of each audience that could read it
// - no range holds an audit event that stays and that its audience can read

/// Collects the `RemovedRanges` of one output, while records still say whose they are.
///
/// Expired stubs do not keep their application, so nodes report the ranges with their digests. The
/// leader writes them into COMPACT_DONE, which no failover can separate from the removal. A range may
/// span other applications' sequences, so an application usually gets one for each segment. If
/// applications with different periods alternate, readers of everything need a range for each event, at
/// about 4 bytes of log. A long list takes several records, so each row has a sequence of its own and a
/// limited size.
///
/// Rejected:
/// - A time bound instead of ranges: every consumer would have to know the holds and periods.
/// - Finding the ranges when they are read: each reader would scan a step's segments, for one row of
///   any size.
struct RemovalListing {
    private struct Events {
        let audience: RemovedRanges.Audience
        var removed: [ClosedRange<Sequence>] = []
        /// In ascending order.
        var kept: [Sequence] = []

        mutating func add(_ sequence: Sequence, isKept: Bool) {
            if isKept { return kept.append(sequence) }
            guard let last = removed.last, last.upperBound.value + 1 == sequence.value else {
                return removed.append(sequence...sequence)
            }
            removed[removed.count - 1] = last.lowerBound...sequence
        }
    }

    private let policy: CompactionPolicy
    /// The policy removes nothing that was recorded at or after this time.
    private let bound: Timestamp
    /// The first element has the events of all applications.
    private var events: [Events] = [Events(audience: .all)]
    private var offsets: [RemovedRanges.Audience: Int] = [.all: 0]
    /// The previous record's application, which saves most look-ups.
    private var recent: (slug: [UInt8], offset: Int)?
    /// Kept revisions that name their owner by number. No slug is known for it here, so they end
    /// the ranges of every application.
    private var keptForeign: [Sequence] = []

    init(_ rules: CompactionRules) {
        policy = rules.policy
        bound = rules.expiry.applications.map(\.timeBound).reduce(rules.timeBound, max)
    }

    /// Takes the next record or stub.
    mutating func note(
        _ fate: RecordFate, of stored: StoredHead, _ bytes: Span<UInt8>, _ sequence: Sequence,
        _ recordedAt: Timestamp
    ) throws(EntryDefect) {
        guard policy.isByAge, recordedAt < bound else { return }
        if case .erased = fate { return }
        let stays = if case .stays = fate { true } else { false }
        if stored.resource == .auditEvent {
            let record = try stored.view(bytes)
            let owner = offset(ofOwner: record.foreignOwner, bytes, record.application)
            events[0].add(sequence, isKept: stays)
            events[owner].add(sequence, isKept: stays)
            if stays, record.foreignOwner != nil { keptForeign.append(sequence) }
        } else if stored.resource == .stub, !stays || policy == .newerThan {
            // A reader that is behind may hold this revision, and never see the one that replaced it.
            events[0].add(sequence, isKept: false)
            guard let author = try RecordStub(decoding: bytes, in: stored.range).authorship else {
                return
            }
            let slug = author.writer.application
            let owner = offset(ofOwner: author.foreignOwner, slug.span, 0..<slug.count)
            events[owner].add(sequence, isKept: false)
        }
    }

    /// Takes over the ranges of a removal record that expires, for readers that have yet to reach it.
    mutating func restate(_ earlier: RemovedRanges) {
        for group in earlier.groups {
            let offset = offset(of: group.audience)
            events[offset].removed += group.ranges
        }
    }

    private mutating func offset(
        ofOwner number: UInt16?, _ bytes: Span<UInt8>, _ application: Range<Int>
    ) -> Int {
        if let number { return offset(of: .owner(number: number)) }
        if let (slug, offset) = recent, bytes.equals(slug.span, in: application) { return offset }
        let slug = bytes.copy(application)
        let offset = offset(of: .application(slug: slug))
        recent = (slug, offset)
        return offset
    }

    private mutating func offset(of audience: RemovedRanges.Audience) -> Int {
        if let offset = offsets[audience] { return offset }
        offsets[audience] = events.count
        events.append(Events(audience: audience))
        return events.count - 1
    }

    var ranges: RemovedRanges {
        var ranges = RemovedRanges()
        for own in events where !own.removed.isEmpty {
            let kept: [Sequence]
            switch own.audience {
            case .application(slug: []), .owner(number: 0): continue
            case .application: kept = (own.kept + keptForeign).sorted()
            case .all, .owner: kept = events[0].kept
            }
            ranges.add(Self.cover(own.removed, avoiding: kept), for: own.audience)
        }
        return ranges
    }

    /// The fewest ranges that cover `removed` and hold nothing of `kept`. The two overlap only if
    /// the step of a restated record was undone.
    private static func cover(
        _ removed: [ClosedRange<Sequence>], avoiding kept: [Sequence]
    ) -> [ClosedRange<Sequence>] {
        var ranges: [ClosedRange<Sequence>] = []
        var previousGap = -1
        for range in RemovedRanges.union(removed) {
            let end = range.upperBound.advanced(by: 1)
            var first = range.lowerBound
            while first < end {
                let gap = kept.partitionPoint { $0 < first }
                let stop = gap < kept.count ? min(kept[gap], end) : end
                if first < stop {
                    let start = gap == previousGap ? ranges.removeLast().lowerBound : first
                    ranges.append(start...stop.advanced(by: -1))
                    previousGap = gap
                }
                first = stop.advanced(by: 1)
            }
        }
        return ranges
    }
}
