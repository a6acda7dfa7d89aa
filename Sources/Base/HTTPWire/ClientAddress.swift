import Bytes

/// Where a client is: an IPv4 or IPv6 address without a port. IPv4 is held as IPv4-mapped IPv6 (RFC
/// 4291 section 2.5.5.2), so that both spellings of one address are equal.
package struct ClientAddress: Hashable, Sendable, CustomStringConvertible {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Reads a numeric address as `10.0.0.1` or `2001:db8::1`; nil for anything else.
    package init?(_ text: some Sequence<UInt8>) {
        guard let bytes = IPAddressText.parse(Array(text)) else { return nil }
        let number = bytes.reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
        let prefix: UInt64 = bytes.count == 4 ? 0xFFFF << 32 : 0
        self.init(high: UInt64(number >> 64), low: prefix | UInt64(truncatingIfNeeded: number))
    }

    /// Reads the address out of `host:port`, an IPv6 host in brackets.
    package init?(endpoint: String) {
        guard let colon = endpoint.lastIndex(of: ":") else { return nil }
        var host = endpoint[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        // A scope, as in fe80::1%eth0, is this machine's affair.
        self.init(host.prefix { $0 != "%" }.utf8)
    }

    package var isIPv4: Bool { high == 0 && low >> 32 == 0xFFFF }

    /// Whether it is this machine's own, that no other can send from.
    package var isLoopback: Bool {
        isIPv4 ? UInt8(truncatingIfNeeded: low >> 24) == 127 : high == 0 && low == 1
    }

    package var description: String {
        let bytes = [high, low].flatMap { (half: UInt64) -> [UInt8] in
            stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: half >> $0) }
        }
        return IPAddressText.text(isIPv4 ? Array(bytes[12...]) : bytes)
    }
}

/// A block of addresses, as `10.0.0.0/8`, or one address.
package struct AddressBlock: Hashable, Sendable {
    private let base: ClientAddress
    /// Bits that count, of 128.
    private let bits: Int

    /// nil for what is no block.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard (1...2).contains(parts.count), let base = ClientAddress(parts[0].utf8) else {
            return nil
        }
        let width = base.isIPv4 ? 32 : 128
        let length = parts.count == 2 ? Int(parts[1]) : width
        guard let length, (0...width).contains(length) else { return nil }
        self.base = base
        bits = length + 128 - width
    }

    package func contains(_ address: ClientAddress) -> Bool {
        let highMask = bits >= 64 ? UInt64.max : ~(UInt64.max >> UInt64(bits))
        let lowMask = bits <= 64 ? 0 : bits == 128 ? UInt64.max : ~(UInt64.max >> UInt64(bits - 64))
        return (base.high ^ address.high) & highMask == 0 && (base.low ^ address.low) & lowMask == 0
    }
}
