package import Bytes
package import HTTPWire

/// Where the request of an administrative record came from. From `LogRules.v5` on.
///
/// It stands in place of the content digest, which the leaf does not cover, so a compaction can remove
/// it once its user is deleted.
package struct RecordOrigin: Equatable, Sendable {
    private static let range: Range<Int> =
        RecordLayout.digestOffset..<(RecordLayout.digestOffset + 24)

    package let address: ClientAddress
    /// The user whose personal data the address is: the session's user, or the user who made the
    /// token.
    package let user: UserID?

    package init(address: ClientAddress, user: UserID?) {
        self.address = address
        self.user = user
    }

    /// Reads the origin of the stored record at `offset`; nil if it has none.
    package init?(at offset: Int, in bytes: Span<UInt8>) {
        guard bytes[offset + RecordLayout.resourceOffset] == Resource.administration.rawValue
        else { return nil }
        var cursor = ByteCursor((offset + Self.range.lowerBound)..<(offset + Self.range.upperBound))
        guard let origin = try? RecordOrigin(&cursor, bytes),
            origin.address != ClientAddress(high: 0, low: 0)
        else { return nil }
        self = origin
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        address = ClientAddress(high: try cursor.integer(bytes), low: try cursor.integer(bytes))
        let id: UInt64 = try cursor.integer(bytes)
        user = id == 0 ? nil : UserID(id)
    }

    package func append(to bytes: inout [UInt8]) {
        for number in [address.high, address.low, user?.value ?? 0] {
            bytes.append(littleEndian: number)
        }
    }

    /// `record` is one stored administrative record, or empty.
    package func put(in record: inout [UInt8]) {
        guard !record.isEmpty else { return }
        var bytes: [UInt8] = []
        append(to: &bytes)
        record.replaceSubrange(Self.range, with: bytes)
    }

    package static func remove(from record: inout [UInt8]) {
        for offset in range { record[offset] = 0 }
    }

    package func isOfOthers(than users: Set<UserID>) -> Bool {
        user.map { !users.contains($0) } ?? false
    }
}
