import Bytes

/// Background work of a node that waits for room on its disk.
package struct RoomShortage: Equatable, Sendable {
    /// The number is the wire's.
    package enum Work: UInt8, CaseIterable, Sendable {
        case archiving = 1
        case compaction = 2
        case erasure = 3
        case catchUp = 4

        package var slug: String {
            switch self {
            case .archiving: "archiving"
            case .compaction: "compaction"
            case .erasure: "erasure"
            case .catchUp: "catch-up"
            }
        }
    }

    package let work: Work
    /// How much more has to be free.
    package let byteCount: UInt64

    package init(work: Work, byteCount: UInt64) {
        self.work = work
        self.byteCount = byteCount
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard let work = Work(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self.init(work: work, byteCount: try cursor.integer(bytes))
    }

    func append(to payload: inout [UInt8]) {
        payload.append(work.rawValue)
        payload.append(littleEndian: byteCount)
    }
}
