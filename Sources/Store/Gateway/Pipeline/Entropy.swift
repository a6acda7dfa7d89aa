import Bytes
import Ledger
import Records

/// Random bytes of one request: what a command may need of them.
package struct Entropy: Sendable {
    package static let byteCount =
        Identifier.encodedSize + 8 + TokenText.secretByteCount + PasswordHash.saltByteCount

    let request: Identifier
    let id: UInt64
    let secret: [UInt8]
    let salt: [UInt8]

    init(_ bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "\(bytes.count) random bytes")
        request = Identifier(bytes.span, at: 0)
        id = bytes.span.littleEndian(at: 16)
        secret = Array(bytes[24..<(24 + TokenText.secretByteCount)])
        salt = Array(bytes.suffix(PasswordHash.saltByteCount))
    }
}
