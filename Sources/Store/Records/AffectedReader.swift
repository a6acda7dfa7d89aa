import Bytes

/// The unread revisions of one sink or subscription that a compaction spares, or else removes.
package struct AffectedReader: Equatable, Sendable {
    /// Readers in one compaction step. Those that are least behind are left out.
    package static let limit: Int = 512

    package let id: SubscriptionID
    package private(set) var revisions: UInt64
    /// From the first of these revisions to the last.
    package private(set) var sequences: Range<Sequence>
    package private(set) var firstRecordedAt: Timestamp

    /// A reader with one such revision.
    package init(_ id: SubscriptionID, at sequence: Sequence, recordedAt: Timestamp) {
        (self.id, revisions, firstRecordedAt) = (id, 1, recordedAt)
        sequences = sequence..<sequence.advanced(by: 1)
    }

    package mutating func add(_ other: AffectedReader) {
        revisions &+= other.revisions
        firstRecordedAt = min(firstRecordedAt, other.firstRecordedAt)
        let first = min(sequences.lowerBound, other.sequences.lowerBound)
        sequences = first..<max(sequences.upperBound, other.sequences.upperBound)
    }

    /// One element for each reader, the one that is furthest behind first.
    package static func sum(_ parts: [AffectedReader]) -> [AffectedReader] {
        var sums: [SubscriptionID: AffectedReader] = [:]
        for part in parts where sums[part.id]?.add(part) == nil { sums[part.id] = part }
        return sums.values.sorted {
            ($0.sequences.lowerBound, $0.id) < ($1.sequences.lowerBound, $1.id)
        }
    }

    static func list(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> [Self]
    {
        var readers: [AffectedReader] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt16.self)) {
            let id = SubscriptionID(try cursor.integer(bytes))
            var reader = AffectedReader(id, at: .zero, recordedAt: .absent)
            reader.revisions = try cursor.integer(bytes)
            reader.sequences = try cursor.sequences(bytes)
            reader.firstRecordedAt = Timestamp(microseconds: try cursor.integer(bytes))
            readers.append(reader)
        }
        return readers
    }

    static func append(_ readers: [Self], to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt16(readers.count))
        for reader in readers {
            bytes.append(littleEndian: reader.id.value)
            bytes.append(littleEndian: reader.revisions)
            bytes.append(sequences: reader.sequences)
            bytes.append(littleEndian: reader.firstRecordedAt.microseconds)
        }
    }
}
