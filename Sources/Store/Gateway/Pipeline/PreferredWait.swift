package import HTTPWire

/// `Prefer: wait=SECONDS` (RFC 7240 section 4.3): how long a client waits for an event to be signed.
package enum PreferredWait {
    /// The wait of `Prefer: wait`. A longer one is cut to this.
    static let longestSeconds: UInt64 = 300

    /// nil without such a preference. The first one counts, and one that cannot be read is ignored.
    package static func seconds(_ head: HTTPHead, _ bytes: Span<UInt8>) -> UInt64? {
        guard let value = head.preference("wait", in: bytes), !value.isEmpty else { return nil }
        var seconds: UInt64 = 0
        for offset in value {
            let digit: UInt8 = bytes[offset] &- UInt8(ascii: "0")
            guard digit < 10 else { return nil }
            seconds = min(seconds * 10 + UInt64(digit), longestSeconds)
        }
        return seconds
    }
}
