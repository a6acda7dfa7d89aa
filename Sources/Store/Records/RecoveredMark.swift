/// Marks a submitted record as a revision that another store had recorded. The leader clears the mark:
/// it is never stored.
///
/// Such a revision becomes current if its event has no current one. Otherwise it needs an expected
/// revision, and becomes current only if no client has revised the event since that one.
package enum RecoveredMark {
    private static let flag: UInt8 = 64

    package static func isSet(on record: RecordView, in bytes: Span<UInt8>) -> Bool {
        bytes[record.range.lowerBound + RecordLayout.flagsOffset] & flag != 0
    }

    /// Marks the record at `offset`.
    package static func set(at offset: Int, in bytes: inout [UInt8]) {
        bytes[offset + RecordLayout.flagsOffset] |= flag
    }
}
