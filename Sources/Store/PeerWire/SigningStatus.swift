import Bytes
import Records

/// A node's checkpoint signing status.
package struct SigningStatus: Equatable, Sendable {
    /// The id of its newest key, as in the verifier key; nil if it cannot sign.
    package let keyID: UInt32?
    /// How long events have waited without a new checkpoint; 0 if all are signed.
    package let unsignedSeconds: UInt32
    /// That is much longer than the checkpoint period.
    package let isStalled: Bool

    package init(keyID: UInt32?, unsignedSeconds: UInt32 = 0, isStalled: Bool = false) {
        self.keyID = keyID
        self.unsignedSeconds = unsignedSeconds
        self.isStalled = isStalled
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        keyID = try cursor.flag(bytes) ? try cursor.integer(bytes, as: UInt32.self) : nil
        unsignedSeconds = try cursor.integer(bytes)
        isStalled = try cursor.flag(bytes)
    }

    func append(to payload: inout [UInt8]) {
        payload.append(keyID == nil ? 0 : 1)
        if let keyID { payload.append(littleEndian: keyID) }
        payload.append(littleEndian: unsignedSeconds)
        payload.append(isStalled ? 1 : 0)
    }

    /// A key's id in the eight hexadecimal digits of a verifier key.
    package static func text(ofKey id: UInt32) -> String {
        let digits = String(id, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}
