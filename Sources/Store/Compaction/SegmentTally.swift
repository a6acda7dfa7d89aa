package import Records

/// What a compaction makes, or would make, of one segment.
package struct SegmentTally: Equatable, Sendable, CustomStringConvertible {
    /// Records that stay.
    package var kept = 0
    /// Stubs that earlier compactions and erasures left, and that stay.
    package var stubs = 0
    /// Records that become stubs.
    package var compacted = 0
    /// Records and stubs of which an erasure leaves the leaf entry.
    package var erased = 0
    /// Control entries that lose an erased unique_id, or what describes a deleted user.
    package var redacted = 0
    /// Events and compacted stubs that expire.
    package var expired: Int = 0
    /// Those of `expired` that were in damaged entries.
    package var dropped: DroppedEvents = .init()
    /// Entries that an expiry drops, and expired stubs that join a pruned run.
    package var pruned: Int = 0
    /// Events whose current revision the policy removes.
    package var wholeEvents: Int = 0
    /// Revisions of audit events that lose their content to the policy.
    package var revisions: Int = 0
    /// Revisions that `latest` keeps only because they are unread.
    package var spared: Int = 0
    /// Those of `CompactionRules.readers` that have a revision spared or removed.
    package var readers: [AffectedReader] = []
    package var inputBytes = 0
    package var outputBytes = 0

    package init() {}

    /// Whether the output differs from the input.
    package var changes: Bool { compacted + erased + redacted + expired + pruned > 0 }

    package var removed: RemovedAmount {
        var amount = RemovedAmount(
            revisions: UInt64(revisions), freedBytes: changes ? Int64(inputBytes - outputBytes) : 0)
        amount.spared = UInt64(spared)
        amount.readers = Array(readers.prefix(AffectedReader.limit))
        return amount
    }

    package var description: String {
        guard changes else { return "\(inputBytes) bytes stay as they are" }
        let fate = dropped.ranges.isEmpty ? "expire" : "are dropped as damaged"
        return "\(kept) events stay, \(compacted) are compacted away, \(erased) are erased, "
            + (expired > 0 ? "\(expired) \(fate), " : "")
            + "\(stubs) were gone before; \(inputBytes) bytes become \(outputBytes)"
    }

    package static func += (left: inout SegmentTally, right: SegmentTally) {
        left.kept += right.kept
        left.stubs += right.stubs
        left.compacted += right.compacted
        left.erased += right.erased
        left.redacted += right.redacted
        left.expired += right.expired
        left.dropped.append(contentsOf: right.dropped)
        left.pruned += right.pruned
        left.wholeEvents += right.wholeEvents
        left.revisions += right.revisions
        left.spared += right.spared
        left.readers = AffectedReader.sum(left.readers + right.readers)
        left.inputBytes += right.inputBytes
        left.outputBytes += right.outputBytes
    }
}
