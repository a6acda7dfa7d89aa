import Bytes
import Ledger
import Records

// Finds the stored revision that a posted event duplicates. Runs on the leader before proposing.
//
// Invariants:
// - an index row with a partial digest is only a candidate, to be checked against the stored record
// - if a candidate cannot be read, the post stays undecided and the client must retry
//
// A short row has a fingerprint of 24 bits, so new content is a candidate once in 16 million
// comparisons. Fingerprints depend on the node's seed and on 64 bits of the digest. To cause one
// needless read, a client has to compute about 2³² digests; for seven, 2⁵⁶. The reads count against the
// turn's budget. Followers compare only revision numbers.

enum EqualContent {
    case found(IndexedRevision)
    case absent
    /// A candidate's record cannot be read now, or `turn.failure` is set.
    case unread
}

extension ReplicatedLog {
    /// Decides whether a posted event is a new revision, a duplicate or a conflict. Returns nil if
    /// a stored record needed for the comparison cannot be read now.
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

    /// Searches backwards from `candidate` for the newest revision whose content has `digest`.
    ///
    /// False candidates are rare. Index fingerprints are seeded, so a client can force one only by
    /// posting two revisions whose SHA-256 digests share 64 bits. Finding eight such revisions
    /// takes about 2⁵⁶ hashes.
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
        // Use a separate cached record position for content comparisons. In a repeated import they
        // advance through an entry in order, while owner lookups jump backwards.
        (lastRecord, lastComparedRecord) = (lastComparedRecord, lastRecord)
        defer { (lastRecord, lastComparedRecord) = (lastComparedRecord, lastRecord) }
        return try? storedContent(of: sequence, in: entry, is: digest)
    }
}
