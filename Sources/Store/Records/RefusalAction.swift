/// The actions of records that count refused attempts. They have no author. From `LogRules.v5` on.
package enum RefusalAction: String, Sendable {
    /// A refused login or session.
    case session = "sessions/refuse"
    case token = "tokens/refuse"

    /// Their `written_by`.
    package static let writer: String = "gateway"

    /// Whether this stored record is one of them.
    package static func isOf(_ record: [UInt8]) -> Bool {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            return false
        }
        return Self(rawValue: String(decoding: record[view.uniqueID], as: UTF8.self)) != nil
            && record[view.writtenBy].elementsEqual(writer.utf8)
    }
}

extension DirectoryCommand {
    /// The command that carries a record of refused attempts. Like a read, it changes nothing.
    package static func refusals(request: Identifier) -> DirectoryCommand {
        DirectoryCommand(request: request, author: TokenID(0), change: .look(at: []))
    }

    package var isOfRefusals: Bool { self == .refusals(request: request) }
}
