import Bytes
import Ledger
import Records

// Finds the revision that a post repeats. Only the leader does, before it proposes.
//
// Invariants:
// - a row without the whole digest is only a candidate, and its record or stub decides
// - a candidate that cannot be read is neither taken nor skipped: the event is not judged

enum EqualContent {
    case found(IndexedRevision)
    case absent
    /// A candidate's record cannot be read now, or `turn.failure` is set.
    case unread
}

extension ReplicatedLog {
    /// The verdict on an event whose newest revision is `newest`; nil as for `EqualContent.unread`.
    mutating func verdict(
        on record: RecordView, _ bytes: Span<UInt8>, expected: Revision?,
        after newest: IndexedRevision?, _ turn: inout Turn
    ) throws(IndexDamage) -> Ledger.Verdict? {
        let digest = Digest(bytes, at: record.digest.lowerBound)
        let candidate = try ledger.candidate(for: digest, upTo: newest)
        switch try confirm(candidate, has: digest, &turn) {
        case .found(let equal):
            return try ledger.judge(expected: expected, after: newest, equal: equal)
        case .absent: return try ledger.judge(expected: expected, after: newest, equal: nil)
        case .unread: return nil
        }
    }

    /// The newest revision with this content, from `candidate` back.
    ///
    /// Fingerprints are seeded, so a client can cause a false candidate only with two contents of one
    /// unique_id whose SHA-256 digests share 64 bits. Eight such contents take about 2⁵⁶ hashes.
    mutating func confirm(
        _ candidate: IndexedRevision?, has digest: Digest, _ turn: inout Turn
    ) throws(IndexDamage) -> EqualContent {
        var next = candidate
        while let revision = next {
            if revision.row.digest == digest { return .found(revision) }
            guard let isEqual = hasContent(digest, revision.sequence, &turn) else { return .unread }
            if isEqual { return .found(revision) }
            next = try ledger.index.archived(
                revision.row.key, with: digest, before: revision.sequence)
        }
        return .absent
    }

    /// Whether the stored event has this content digest; nil if it cannot be read now.
    private mutating func hasContent(
        _ digest: Digest, _ sequence: Sequence, _ turn: inout Turn
    ) -> Bool? {
        guard let entry = entry(toCompare: sequence, &turn) else { return nil }
        lookupCount += 1 + entry.header.recordCount / 256
        // A repeated import goes through an entry in order, while the search for owners jumps back.
        (lastRecord, lastComparedRecord) = (lastComparedRecord, lastRecord)
        defer { (lastRecord, lastComparedRecord) = (lastComparedRecord, lastRecord) }
        return try? storedContent(of: sequence, in: entry, is: digest)
    }
}
