import Bytes
package import HTTPWire
import Records

/// How content is packed on its way (RFC 9110 section 8.4). Only responses can be zstd.
package enum ContentCoding: Sendable {
    case gzip, zstd

    /// Values of `Content-Encoding` that leave the body as it is. Some clients put their charset there.
    private static let plainCodings: Set<String> = ["identity", "utf-8", "utf8"]

    /// Whether the request's body is gzip. Refuses any other coding, and gzip in gzip.
    package static func isGzip(_ head: HTTPHead, _ bytes: Span<UInt8>) throws(Refusal) -> Bool {
        let codings = head.list("content-encoding", in: bytes).filter { !plainCodings.contains($0) }
        guard codings.allSatisfy(isGzip), codings.count < 2 else {
            var refusal = Refusal(
                .invalidContentType,
                "The Content-Encoding \(codings.joined(separator: ", ").cut(toBytes: 64)) is not "
                    + "accepted: send the body as it is, or packed once, as gzip.")
            refusal.isAboutCoding = true
            throw refusal
        }
        return !codings.isEmpty
    }

    /// The coding that the client prefers for its response (RFC 9110 section 12.5.3); nil for none.
    /// `*` means gzip, because a client that sends it may not know zstd.
    ///
    /// At equal weights zstd wins, except for a stream that waits for new events: Bun 1.3 holds back
    /// the newest rows of a zstd stream until more arrive.
    package static func preferred(
        _ head: HTTPHead, _ bytes: Span<UInt8>, waitsForEvents: Bool = false
    ) -> ContentCoding? {
        var (gzip, zstd, identity, other): (Double?, Double?, Double?, Double?)
        for member in head.list("accept-encoding", in: bytes) {
            let parts = member.split(separator: ";").map { $0.filter { $0 != " " && $0 != "\t" } }
            let quality = parts.dropFirst().first { $0.hasPrefix("q=") }
            let weight = quality.map { Double($0.dropFirst(2)) ?? 0 } ?? 1
            switch parts.first {
            case "gzip", "x-gzip": gzip = weight
            case "zstd": zstd = weight
            case "identity": identity = weight
            case "*": other = weight
            default: break
            }
        }
        let weight = gzip ?? other ?? 0
        if let zstd, zstd > 0, zstd >= identity ?? 0,
            waitsForEvents ? zstd > weight : zstd >= weight
        {
            return .zstd
        }
        return weight > 0 && weight >= identity ?? 0 ? .gzip : nil
    }

    /// `x-gzip` is an older name (RFC 9110 section 8.4.1.3).
    private static func isGzip(_ coding: String) -> Bool { coding == "gzip" || coding == "x-gzip" }
}
