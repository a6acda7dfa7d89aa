import Bytes
package import HTTPWire

/// Where the request of an administrative record came from. From `LogRules.v5` on.
///
/// It stands in place of the content digest, which the leaf does not cover, so a compaction can remove
/// it once its user is deleted.
package struct RecordOrigin: Equatable, Sendable {
    private static let addressOffset: Int = RecordLayout.digestOffset
    private static let userOffset: Int = addressOffset + 16
    private static let endOffset: Int = userOffset + 8

    package let address: ClientAddress
    /// Whose personal data the address is: the session's user, or the user who made the token.
    package let user: UserID?

    package init(address: ClientAddress, user: UserID?) {
        self.address = address
        self.user = user
    }

    /// Of the stored record at `offset`; nil if it has none.
    package init?(at offset: Int, in bytes: Span<UInt8>) {
        guard bytes[offset + RecordLayout.resourceOffset] == Resource.administration.rawValue
        else { return nil }
        let start = offset + Self.addressOffset
        address = ClientAddress(
            high: bytes.littleEndian(at: start), low: bytes.littleEndian(at: start + 8))
        let id: UInt64 = bytes.littleEndian(at: offset + Self.userOffset)
        user = id == 0 ? nil : UserID(id)
        if address.high == 0, address.low == 0 { return nil }
    }

    /// `record` is one stored administrative record, or empty.
    package func put(in record: inout [UInt8]) {
        guard !record.isEmpty else { return }
        record.put(littleEndian: address.high, at: Self.addressOffset)
        record.put(littleEndian: address.low, at: Self.addressOffset + 8)
        record.put(littleEndian: user?.value ?? 0, at: Self.userOffset)
    }

    package static func remove(from record: inout [UInt8]) {
        for offset in addressOffset..<endOffset { record[offset] = 0 }
    }

    package func isOfOthers(than users: Set<UserID>) -> Bool {
        user.map { !users.contains($0) } ?? false
    }
}
