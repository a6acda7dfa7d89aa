import Bytes
import Records

/// The end of a ping's body, without the secrets of tokens and keys.
struct PingOutput: Equatable, Sendable {
    let text: String
    let isTruncated: Bool

    /// Stands for a body over the limit. To refuse that ping would lose the job's result.
    static let unread: PingOutput = .init(
        text: "(The output was not read: it had more than \(GatewayLimits.bodyBytes) bytes.)",
        isTruncated: true)
}

extension PingOutput {
    /// Invalid bytes become U+FFFD. The rest of a character that was cut is left out.
    init(_ body: Span<UInt8>) {
        var start = max(0, body.count - GatewayLimits.pingOutputBytes)
        let isCut = start > 0
        for _ in 0..<3 where isCut && body[start] & 0xC0 == 0x80 { start += 1 }
        let bytes = TokenRedaction.redact(body.copy(start..<body.count), isCut: isCut)
        self.init(text: String(decoding: bytes, as: UTF8.self), isTruncated: isCut)
    }
}
