package import HTTPWire

/// `Prefer: wait=SECONDS` (RFC 7240 section 4.3): how long a client waits for an event to be signed.
package enum PreferredWait {
    /// A longer wait is cut to this.
    static let longestSeconds: UInt64 = 300

    /// nil without such a preference. The first one counts, and one that cannot be read is ignored.
    package static func seconds(_ head: HTTPHead, _ bytes: Span<UInt8>) -> UInt64? {
        for member in head.list("prefer", in: bytes) {
            let words = member.prefix { $0 != ";" }.split { " \t=\"".contains($0) }
            guard words.first == "wait" else { continue }
            guard words.count == 2, words[1].utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
                return nil
            }
            return min(UInt64(words[1]) ?? .max, longestSeconds)
        }
        return nil
    }
}
