import Bytes

/// A command about stored targets. From `LogRules.v5` on.
package enum TargetChange: Equatable, Sendable {
    case create(TargetRow)
    /// `isNewKey`: its key may differ from that of the other targets, and replaces it.
    case update(TargetRow, isNewKey: Bool)
    case delete(name: String)

    package var name: String {
        switch self {
        case .create(let row), .update(let row, _): row.name
        case .delete(let name): name
        }
    }

    /// The row that it stores.
    package var row: TargetRow? {
        switch self {
        case .create(let row), .update(let row, _): row
        case .delete: nil
        }
    }

    /// The permission that its author needs.
    package var permission: (resource: String, action: String) {
        switch self {
        case .create: ("targets", "create")
        case .update: ("targets", "update")
        case .delete: ("targets", "delete")
        }
    }

    /// The same without its ciphertext.
    var redacted: TargetChange {
        guard var stripped = row else { return self }
        stripped.secret = stripped.secret.redacted
        if case .update(_, let isNewKey) = self { return .update(stripped, isNewKey: isNewKey) }
        return .create(stripped)
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .create(try TargetRow(&cursor, bytes))
        case 2: self = .update(try TargetRow(&cursor, bytes), isNewKey: try cursor.flag(bytes))
        case 3: self = .delete(name: try cursor.targetName(bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    func append(to bytes: inout [UInt8]) {
        switch self {
        case .create(let row):
            bytes.append(1)
            row.append(to: &bytes)
        case .update(let row, let isNewKey):
            bytes.append(2)
            row.append(to: &bytes)
            bytes.append(isNewKey ? 1 : 0)
        case .delete(let name):
            bytes.append(3)
            bytes.append(counted: name)
        }
    }
}
