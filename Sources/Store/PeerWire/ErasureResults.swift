import Bytes
package import Records

/// The outcome for each unique_id of an `ErasureBatch`.
package struct ErasureResults: Equatable, Sendable {
    package enum Outcome: Equatable, Sendable {
        /// It is erased, now or earlier. `newest` is its last event, for authors whose permission
        /// reaches all applications.
        case erased(events: UInt64, newest: Sequence?)
        case held
        case heldForCase(name: [UInt8])
        case unknownID
        /// The author may not erase it.
        case refused
    }

    /// An entry at or after all these erasures.
    package let index: LogIndex
    /// In the order of the batch.
    package let outcomes: [Outcome]

    package init(index: LogIndex, outcomes: [Outcome]) {
        self.index = index
        self.outcomes = outcomes
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        index = LogIndex(try cursor.integer(bytes))
        let count: UInt32 = try cursor.integer(bytes)
        guard count <= ErasureBatch.limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var outcomes: [Outcome] = []
        for _ in 0..<count {
            switch try cursor.integer(bytes, as: UInt8.self) {
            case 0:
                let events: UInt64 = try cursor.integer(bytes)
                let newest: Sequence? =
                    try cursor.flag(bytes) ? Sequence(try cursor.integer(bytes)) : nil
                outcomes.append(.erased(events: events, newest: newest))
            case 1: outcomes.append(.held)
            case 2: outcomes.append(.unknownID)
            case 3: outcomes.append(.refused)
            case 4: outcomes.append(.heldForCase(name: try CaseHold.readName(&cursor, bytes)))
            default: throw ByteDefect(offset: cursor.offset - 1)
            }
        }
        self.outcomes = outcomes
    }

    func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: index.value)
        payload.append(littleEndian: UInt32(outcomes.count))
        for outcome in outcomes {
            switch outcome {
            case .erased(let events, let newest):
                payload.append(0)
                payload.append(littleEndian: events)
                payload.append(newest == nil ? 0 : 1)
                if let newest { payload.append(littleEndian: newest.value) }
            case .held: payload.append(1)
            case .unknownID: payload.append(2)
            case .refused: payload.append(3)
            case .heldForCase(let name):
                payload.append(4)
                payload.append(counted: name)
            }
        }
    }
}
