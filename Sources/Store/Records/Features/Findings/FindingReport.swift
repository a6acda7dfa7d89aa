import Bytes

/// A gateway's observation of one of Daybook's own problems. From `LogRules.v6` on.
package enum FindingReport: Equatable, Sendable {
    /// The problem has lasted. The gateway has itself sent it to the recipients in `told`.
    case opened(LastingFinding, told: [String])
    /// The gateway does not find the problem. Any gateway that does must confirm it.
    case questioned(LastingFinding.Key)
    case confirmed(LastingFinding.Key)
    /// No gateway has confirmed the problem since it was questioned at this time of the log.
    case ended(LastingFinding.Key, questionedAt: Timestamp)

    package var key: LastingFinding.Key {
        switch self {
        case .opened(let finding, _): finding.key
        case .questioned(let key), .confirmed(let key), .ended(let key, _): key
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .opened(try .init(&cursor, bytes), told: try cursor.recipients(bytes))
        case 2: self = .questioned(try .init(&cursor, bytes))
        case 3: self = .confirmed(try .init(&cursor, bytes))
        case 4:
            let key = try LastingFinding.Key(&cursor, bytes)
            self = .ended(key, questionedAt: Timestamp(microseconds: try cursor.integer(bytes)))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .opened(let finding, let told):
            bytes.append(1)
            finding.append(to: &bytes)
            bytes.append(texts: told)
        case .questioned(let key):
            bytes.append(2)
            key.append(to: &bytes)
        case .confirmed(let key):
            bytes.append(3)
            key.append(to: &bytes)
        case .ended(let key, let time):
            bytes.append(4)
            key.append(to: &bytes)
            bytes.append(littleEndian: time.microseconds)
        }
    }
}
