import Bytes

/// The kind of a stored record.
package enum Resource: UInt8, Sendable {
    /// An audit event as a client posted it.
    case auditEvent = 1
    /// An administrative event: a token created or revoked, an erasure, a compaction.
    case administration = 2
    /// The stub of a compacted record.
    case stub = 3
    /// The stub of an erased record.
    case erased = 4
    /// The stub of a record that has outlived its application's retention period.
    case expired = 5
    /// A `PrunedRun`, which stands for several sequences.
    case pruned = 6
}

/// The offsets of a stored record; docs/reference/record-format.md has the tables.
///
/// A *stored record* is what an entry holds for one event: a fixed part of 72 bytes, then the
/// *canonical record*, which the leaf entry commits to. Lengths and integers are little-endian.
enum RecordLayout {
    static let format: UInt8 = 1

    // The fixed part.
    static let lengthOffset = 0
    static let resourceOffset = 4
    static let flagsOffset: Int = 5
    /// With `foreignFlag`: the number of the owner's application, in 16 bits.
    static let ownerOffset = 6
    static let startTimeOffset = 8
    static let stopTimeOffset = 16
    static let digestOffset = 24
    static let saltOffset = 56
    static let canonicalOffset = 72

    /// A writer other than the event's owner wrote the record.
    static let foreignFlag: UInt8 = 1
    /// From rules 4 on: the record was posted with `alerts=false`.
    static let suppressesAlertsFlag: UInt8 = 2
    /// From rules 6 on: the record is a start that arrived after its stop.
    static let lateStartFlag: UInt8 = 4
    /// From rules 6 on, only in a compacted stub: it has `StubContent.short`.
    static let shortStubFlag: UInt8 = 8

    // Inside the canonical record.
    static let canonicalFormatOffset = 0
    static let canonicalResourceOffset = 1
    static let presenceOffset = 2
    static let revisionOffset = 4
    static let fieldsOffset = 8

    static let presentStopTime: UInt8 = 1
    static let presentNotes: UInt8 = 2
    static let presentUpdatedIn: UInt8 = 4

    /// The number of the application that owns the event of the record or stub at `offset`; nil if
    /// the owner wrote this revision.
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

/// Size of a record's random salt, which keeps its content from being guessed from its leaf.
package let saltByteCount = 16
