import Bytes
import HTTPWire
package import Records

/// What proves to a receiver that events come from this cluster: a file of the gateway, so that it is in no log.
///
/// Its first line is the host that it is for, so that nobody who changes a sink's address gets it. What follows is a
/// webhook's secrets, Splunk's token or headers for OTLP.
package struct SinkSecret: Equatable, Sendable {
    /// Bytes of such a file.
    package static let fileBytes = 16 * 1_024
    private static let keyBytes = 24...64

    package let host: String
    /// Of a webhook: one signature each.
    let keys: [[UInt8]]
    /// Of Splunk.
    let token: String
    /// Of OTLP, `Name: value`.
    let headers: [String]

    package struct Defect: Error, Equatable, Sendable, CustomStringConvertible {
        package let description: String
    }

    package init(_ text: String, of kind: Sink.Kind) throws(Defect) {
        let lines = text.split(whereSeparator: \.isNewline)
            .map { String($0.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed()) }
            .filter { !$0.isEmpty }
        guard let host = lines.first, SinkReach.isHost(host) || ClientAddress(host.utf8) != nil
        else {
            throw Defect(description: "its first line is not the host that it is for")
        }
        let rest = Array(lines.dropFirst())
        guard rest.allSatisfy({ $0.utf8.allSatisfy { (0x20...0x7E).contains($0) } }) else {
            throw Defect(description: "it holds characters that no secret has")
        }
        self.host = host.lowercased()
        var keys: [[UInt8]] = []
        if kind == .webhook {
            for line in rest {
                guard line.hasPrefix("whsec_"), let key = Base64.decode(String(line.dropFirst(6))),
                    Self.keyBytes.contains(key.count)
                else {
                    throw Defect(description: "a secret is whsec_ and 24 to 64 bytes in base64")
                }
                keys.append(key)
            }
            guard !keys.isEmpty else { throw Defect(description: "it has no secret: whsec_…") }
        }
        self.keys = keys
        token = kind == .splunk ? rest.first ?? "" : ""
        headers = kind == .otlp ? rest : []
        if kind == .splunk, rest.count != 1 {
            throw Defect(description: "its second line is not the token, or more follows")
        }
        guard headers.allSatisfy({ $0.prefix { $0 != ":" }.count < $0.count && !$0.hasPrefix(":") })
        else { throw Defect(description: "headers are lines such as Name: value") }
    }
}
