import Bytes
package import Records

/// The events that `drop-damaged` would give up in the segments of one `CompactionEstimate`.
package struct DropPreview: Equatable, Sendable {
    /// Held unique_ids that are named. Further ones are only counted.
    package static let heldLimit: Int = 256

    package var events: DroppedEvents = .init()
    /// Held unique_ids that would lose a revision.
    package var heldCount: UInt64 = 0
    /// Their names, if the requester may list all holds.
    package var heldIDs: [String] = []
    /// Case holds that the requester may list. Nobody can tell whether they cover an unreadable event.
    package var caseHolds: [String] = []

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        events = try DroppedEvents(&cursor, bytes)
        heldCount = try cursor.integer(bytes)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            heldIDs.append(try cursor.text(bytes))
        }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            caseHolds.append(try cursor.text(bytes))
        }
    }

    func append(to payload: inout [UInt8]) {
        events.append(to: &payload)
        payload.append(littleEndian: heldCount)
        for names in [heldIDs, caseHolds] {
            payload.append(littleEndian: UInt32(names.count))
            for name in names { payload.append(counted: name) }
        }
    }
}
