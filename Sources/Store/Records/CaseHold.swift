package import Bytes

/// A named legal hold on all events in a scope, present and future. From `LogRules.v4` on.
package struct CaseHold: Equatable, Sendable {
    /// Case holds of a cluster. One more is refused, except within an application's reserve.
    package static let limit: Int = 100
    /// Bytes of a reason. A longer one is malformed.
    package static let reasonBytes: Int = 1_000

    /// Compared as bytes.
    package let name: [UInt8]
    package let scope: HoldScope
    package let reason: String

    package init(name: [UInt8], scope: HoldScope, reason: String) {
        self.name = name
        self.scope = scope
        self.reason = reason
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        name = try Self.readName(&cursor, bytes)
        scope = try HoldScope(&cursor, bytes)
        reason = try cursor.text(bytes)
        guard reason.utf8.count <= Self.reasonBytes else { throw ByteDefect(offset: cursor.offset) }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: name)
        scope.append(to: &bytes)
        bytes.append(counted: reason)
    }

    package static func readName(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [UInt8] {
        try HoldScope.shortText(&cursor, bytes)
    }
}

/// A case hold in force, with who added it and when.
package struct CaseHoldRow: Equatable, Sendable {
    package let hold: CaseHold
    package let author: TokenID
    package let since: Timestamp

    package init(_ hold: CaseHold, author: TokenID, since: Timestamp) {
        self.hold = hold
        self.author = author
        self.since = since
    }

    package static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [CaseHoldRow] {
        var rows: [CaseHoldRow] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            rows.append(
                CaseHoldRow(
                    try CaseHold(&cursor, bytes), author: TokenID(try cursor.integer(bytes)),
                    since: Timestamp(microseconds: try cursor.integer(bytes))))
        }
        return rows
    }

    package static func append(_ rows: [CaseHoldRow], to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows {
            row.hold.append(to: &bytes)
            bytes.append(littleEndian: row.author.value)
            bytes.append(littleEndian: row.since.microseconds)
        }
    }
}
