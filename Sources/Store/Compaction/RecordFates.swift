import BugZoo
import Bytes
import Records

/// A compaction's decision about one stored record, or about the stubs of removed records.
enum RecordFate {
    case stays
    case compacted
    case erased(mark: Digest)
    /// Only the record's Merkle leaf entry is kept.
    case expired
    /// The record joins a pruned run: consecutive expired events of which only subtree hashes are
    /// kept.
    case pruned

    var isPruned: Bool { if case .pruned = self { true } else { false } }
}

/// Decides which records a compaction keeps or removes. Records must be passed in sequence order.
///
/// An expiry leaves two kinds of old revisions as stubs. If the event has a newer revision, the stub
/// keeps its index row, because the owner comes from the oldest row. If only its application's shorter
/// period is over, the stub keeps tiles and exports of that period whole. A second step with the same
/// rules changes nothing.
struct RecordFates {
    private let rules: CompactionRules
    private let superseded: SupersededBits
    /// The index of the next erased event in `rules.erased`, and its sequence (the maximum if there
    /// is none).
    private var nextErased: Int
    private var nextErasedSequence: Sequence
    /// The policy removes nothing that was recorded at or after this time.
    private let latestBound: Timestamp
    private var boundsBySlug: [[UInt8]: Timestamp] = [:]
    private var boundsByNumber: [UInt32: Timestamp] = [:]

    init(_ rules: CompactionRules, _ superseded: SupersededBits, from first: Sequence) {
        self.rules = rules
        self.superseded = superseded
        nextErased = rules.erased.firstPlace(from: first)
        nextErasedSequence = rules.erased.sequence(nextErased)
        let applications: [ApplicationBound] =
            rules.policy == .expire ? rules.expiry.applications : []
        latestBound = applications.map(\.timeBound).reduce(rules.timeBound, max)
        for application in applications where application.timeBound > rules.timeBound {
            boundsBySlug[Array(application.slug.utf8)] = application.timeBound
            boundsByNumber[application.number] = application.timeBound
        }
    }

    mutating func fate(
        of stored: StoredHead, _ bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp
    ) throws(EntryDefect) -> RecordFate {
        if let mark = erasedMark(at: sequence) {
            switch stored.resource {
            case .auditEvent, .stub: return .erased(mark: mark)
            case .administration:
                guard RecordErasure.isMark(mark) else {
                    throw .record(offset: stored.range.lowerBound)
                }
                return .erased(mark: mark)
            // Nothing is left to erase. This can happen if an erasure and an expiry run
            // concurrently.
            case .erased, .expired, .pruned: break
            }
        }
        if stored.resource == .pruned { return rules.policy == .expire ? .pruned : .stays }
        guard sequence < rules.cut, recordedAt < latestBound else { return .stays }
        if !rules.spared.isEmpty, rules.spared.contains(sequence) { return .stays }
        switch rules.policy {
        case .erasures, .dropDamaged: return .stays
        case .expire: return try expiry(of: stored, bytes, sequence, recordedAt)
        case .latest where !superseded.contains(sequence): return .stays
        case .latest, .newerThan:
            guard stored.resource == .auditEvent else { return .stays }
            let record: RecordView = try stored.view(bytes)
            let stays =
                isHeld(record, bytes, sequence, recordedAt)
                || hasLateStart(sequence, since: rules.timeBound)
                || superseded.openRuns.hasStart(after: record, at: sequence, in: bytes)
            return stays ? .stays : .compacted
        }
    }

    /// Whether `fate` compacts or expires an audit event's current revision, not just a superseded
    /// one.
    func endsEvent(_ fate: RecordFate, of stored: StoredHead, at sequence: Sequence) -> Bool {
        switch fate {
        case .stays, .erased: false
        case .compacted, .expired, .pruned:
            stored.resource == .auditEvent && !superseded.contains(sequence)
        }
    }

    /// Advances past the erased events up to `sequence`. Returns that event's erasure mark, if it
    /// is erased.
    private mutating func erasedMark(at sequence: Sequence) -> Digest? {
        while nextErasedSequence.value <= sequence.value {
            let event: (sequence: Sequence, mark: Int) = rules.erased.events[nextErased]
            nextErased += 1
            nextErasedSequence = rules.erased.sequence(nextErased)
            if event.sequence == sequence { return rules.erased.mark(event.mark) }
        }
        return nil
    }

    private func isHeld(
        _ record: RecordView, _ bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp
    ) -> Bool {
        guard !PlantedBug.holdIgnored.isPlanted else { return false }
        if rules.held.contains(bytes, record.uniqueID) || superseded.pinned.contains(sequence) {
            return true
        }
        // Check case-wide legal holds directly. `pinned` covers them too, but it comes from the
        // index, and an index error must not delete held records.
        for scope in rules.cases.scopes
        where scope.covers(record, in: bytes, recordedAt: recordedAt) {
            return true
        }
        return !superseded.pinnedIDs.isEmpty
            && superseded.pinnedIDs.contains(bytes.copy(record.uniqueID))
    }

    private func expiry(
        of stored: StoredHead, _ bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp
    ) throws(EntryDefect) -> RecordFate {
        let gone: RecordFate = recordedAt < rules.timeBound ? .pruned : .expired
        switch stored.resource {
        case .administration, .erased, .pruned: return .stays
        case .expired: return gone.isPruned ? .pruned : .stays
        case .auditEvent:
            let record: RecordView = try stored.view(bytes)
            let bound: Timestamp = bound(
                ofOwner: record.foreignOwner,
                writer: boundsBySlug.isEmpty ? [] : bytes.copy(record.application))
            guard recordedAt < bound, !isHeld(record, bytes, sequence, recordedAt),
                !hasLateStart(sequence, since: bound)
            else { return .stays }
            return continues(sequence, past: bound) ? .compacted : gone
        case .stub:
            let stub = try RecordStub(decoding: bytes, in: stored.range)
            guard case .compacted(_, _, _, _, let uniqueID, let authorship) = stub else {
                throw .record(offset: stored.range.lowerBound)
            }
            let bound: Timestamp = bound(
                ofOwner: authorship?.foreignOwner, writer: authorship?.writer.application ?? [])
            let stays: Bool =
                recordedAt >= bound || continues(sequence, past: bound)
                || superseded.pinned.contains(sequence) || superseded.pinnedIDs.contains(uniqueID)
                || rules.held.contains(uniqueID.span, 0..<uniqueID.count)
            return stays ? .stays : gone
        }
    }

    /// The expiry cutoff of the application that owns the event. Using the owner instead of the
    /// writer gives all revisions of an event the same cutoff.
    private func bound(ofOwner foreignOwner: UInt16?, writer: [UInt8]) -> Timestamp {
        if let foreignOwner { return boundsByNumber[UInt32(foreignOwner)] ?? rules.timeBound }
        return boundsBySlug[writer] ?? rules.timeBound
    }

    private func hasLateStart(_ stop: Sequence, since bound: Timestamp) -> Bool {
        superseded.continuedStops[stop].map { $0 >= bound } ?? false
    }

    private func continues(_ sequence: Sequence, past bound: Timestamp) -> Bool {
        superseded.continued[sequence].map { $0 >= bound } ?? false
    }
}

extension StoredHead {
    /// Decodes the record of an audit or administrative event.
    func view(_ bytes: Span<UInt8>) throws(EntryDefect) -> RecordView {
        try RecordView(decoding: bytes, at: range.lowerBound, end: range.upperBound)
    }

    /// Decodes the Merkle leaf entry of a stub.
    func leafEntry(_ bytes: Span<UInt8>) throws(EntryDefect) -> [UInt8] {
        try RecordStub(decoding: bytes, in: range).leafEntry
    }
}
