package import Records

/// How far expiry has come on a node. Earlier events may be gone, and no later one has expired.
///
/// It comes from the manifest that a slice was read with; only exports read pruned entries. Exact
/// ranges would mean reading the segments that a filter skips, and would tell readers about events that
/// they may not see.
package struct ExpiryHorizon: Comparable, Sendable {
    /// The sequence after the newest expired event.
    package let before: Sequence
    /// When that event was recorded.
    package let recordedThrough: Timestamp

    package init(before: Sequence, recordedThrough: Timestamp) {
        self.before = before
        self.recordedThrough = recordedThrough
    }

    package static func < (left: ExpiryHorizon, right: ExpiryHorizon) -> Bool {
        (left.before, left.recordedThrough) < (right.before, right.recordedThrough)
    }

    /// The later of the two.
    package static func later(_ left: ExpiryHorizon?, _ right: ExpiryHorizon?) -> ExpiryHorizon? {
        guard let left, let right else { return left ?? right }
        return max(left, right)
    }
}
