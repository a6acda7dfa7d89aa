import Bytes
import Records

// When tokens expire, in the state table and on the way to gateways. The section exists only while a
// token has an expiry, so older logs keep their digests.

extension IndexedTable<TokenRow> {
    private static let expiryTag: UInt8 = StateSection.tokenExpiries.rawValue

    func appendExpiries(to bytes: inout [UInt8]) {
        let expiring: [TokenRow] = rows.filter { $0.expiresAt != nil }
        guard !expiring.isEmpty else { return }
        bytes.append(Self.expiryTag)
        bytes.append(littleEndian: UInt32(expiring.count))
        for row in expiring {
            bytes.append(littleEndian: row.id.value)
            bytes.append(optional: row.expiresAt)
        }
    }

    mutating func readExpiries(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.expiryTag else { return }
        _ = try cursor.take(1)
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let id = TokenID(try cursor.integer(bytes))
            guard let time = try cursor.optionalTime(bytes), self[id] != nil else {
                throw ByteDefect(offset: cursor.offset - 16)
            }
            update(id) { $0.expiresAt = time }
        }
    }
}
