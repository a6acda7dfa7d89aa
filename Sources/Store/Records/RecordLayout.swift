import Bytes

/// The kind of a stored record.
package enum Resource: UInt8, Sendable {
    /// An audit event as a client posted it.
    case auditEvent = 1
    /// An administrative event: a token created or revoked, an erasure, a compaction.
    case administration = 2
    /// The stub (tombstone) that replaces a compacted record.
    case stub = 3
    /// The tombstone of an erased record.
    case erased = 4
    /// The tombstone of a record that has outlived its application's retention period.
    case expired = 5
    /// A `PrunedRun`: consecutive expired events, of which only Merkle subtree hashes remain.
    case pruned = 6
}

/// The offsets of a stored record; docs/reference/record-format.md has the tables.
///
/// A *stored record* is what an entry holds for one event: a fixed part of 72 bytes, then the
/// *canonical record*, which the leaf entry commits to. Lengths and integers are little-endian.
enum RecordLayout {
    static let format: UInt8 = 1

    // Byte offsets within the record's fixed 72-byte header.
    static let lengthOffset = 0
    static let resourceOffset = 4
    static let flagsOffset: Int = 5
    /// Offset of the owning application's 16-bit id, which is valid only if `foreignFlag` is set.
    static let ownerOffset = 6
    static let startTimeOffset = 8
    static let stopTimeOffset = 16
    static let digestOffset = 24
    static let saltOffset = 56
    static let canonicalOffset = 72

    /// A writer other than the event's owner wrote the record.
    static let foreignFlag: UInt8 = 1
    /// Set if the record was posted with `alerts=false`. Used since `LogRules.v4`.
    static let suppressesAlertsFlag: UInt8 = 2
    /// Set if the record reports a script run's start but arrived after the run's stop was
    /// recorded. Used since `LogRules.v6`. Such a revision is never current. From `LogRules.v9` on,
    /// a recovered revision that is older than the current one has the flag too.
    static let lateStartFlag: UInt8 = 4
    /// Set if a compacted record's tombstone holds `StubContent.short` instead of the full content
    /// digest. Used since `LogRules.v6`.
    static let shortStubFlag: UInt8 = 8

    // Byte offsets relative to the start of the canonical record, which follows the fixed header.
    static let canonicalFormatOffset = 0
    static let canonicalResourceOffset = 1
    static let presenceOffset = 2
    static let revisionOffset = 4
    static let fieldsOffset = 8

    static let presentStopTime: UInt8 = 1
    static let presentNotes: UInt8 = 2
    static let presentUpdatedIn: UInt8 = 4

    /// Reads the owning application's numeric id from the record or tombstone at `offset`. Returns
    /// nil if the event's owner wrote this revision.
    static func foreignOwner(_ bytes: Span<UInt8>, at offset: Int) -> UInt16? {
        bytes[offset + flagsOffset] & foreignFlag == 0
            ? nil : bytes.littleEndian(at: offset + ownerOffset)
    }

    static func isLateStart(_ bytes: Span<UInt8>, at offset: Int) -> Bool {
        bytes[offset + flagsOffset] & lateStartFlag != 0
    }

    static func isShortStub(_ bytes: Span<UInt8>, at offset: Int) -> Bool {
        bytes[offset + flagsOffset] & shortStubFlag != 0
    }

    /// Overwrites the flags that only the leader may set.
    static func put(
        foreignOwner: UInt16?, isLateStart: Bool, at offset: Int, in bytes: inout [UInt8]
    ) {
        bytes[offset + flagsOffset] &= suppressesAlertsFlag
        if foreignOwner != nil { bytes[offset + flagsOffset] |= foreignFlag }
        if isLateStart { bytes[offset + flagsOffset] |= lateStartFlag }
        bytes.put(littleEndian: foreignOwner ?? 0, at: offset + ownerOffset)
    }
}

/// Size of a record's random salt, which prevents guessing the content from its Merkle leaf hash.
package let saltByteCount = 16
