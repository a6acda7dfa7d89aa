package import HTTPWire

/// Which addresses a gateway hands events to.
///
/// Administrators set the addresses of sinks; whoever runs a gateway decides what is reached from its machine. A name
/// is judged by what it means at the moment, and exactly that address is connected to.
package struct SinkReach: Sendable {
    private static let advice: String = "to allow it, start Daybook with --sink-allow HOST"

    private var hosts: [String] = []
    private var blocks: [AddressBlock] = []

    /// `allowed`: names of hosts, addresses and blocks of them, as `--sink-allow` has them.
    package init(allowed: [String] = []) {
        for text in allowed {
            if let block = AddressBlock(text) {
                blocks.append(block)
            } else {
                hosts.append(text.lowercased())
            }
        }
    }

    /// Whether `text` can be allowed: a host's name, an address or a block of them.
    package static func isHost(_ text: String) -> Bool {
        AddressBlock(text) != nil
            || !text.isEmpty
                && text.utf8.allSatisfy { byte in
                    (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte)
                        || byte == 0x2D || byte == 0x2E || byte == 0x5F
                }
    }

    /// Whether nothing is sent there, as far as that is certain without looking up a name.
    package func surelyRefuses(_ url: ServiceAddress) -> Bool {
        guard let address = ClientAddress(url.host.utf8) else {
            return !url.isSecure && blocks.isEmpty && !hosts.contains(url.host.lowercased())
        }
        return refusal(of: address, host: url.host, isSecure: url.isSecure) != nil
    }

    /// Whether an attempt's error is one of `refusal`.
    static func isRefusal(_ reason: String) -> Bool { reason.contains(advice) }

    /// Why nothing is sent there; nil when it is.
    package func refusal(of address: ClientAddress, host: String, isSecure: Bool) -> String? {
        if hosts.contains(host.lowercased()) || blocks.contains(where: { $0.contains(address) }) {
            return nil
        }
        guard isSecure else {
            return "the address does not use TLS; \(Self.advice)"
        }
        guard address.isPublic else {
            return "\(address) is no public address; \(Self.advice)"
        }
        return nil
    }
}

extension ClientAddress {
    /// Whether the whole internet reaches it, by IANA's registries of special-purpose addresses (RFC 6890). Addresses
    /// that stand for others, as those of NAT64 and 6to4, are not: who knows what is behind them.
    package var isPublic: Bool {
        isIPv4
            ? !Self.specialIPv4.contains { $0.contains(self) }
            : high >> 61 == 1 && !Self.specialIPv6.contains { $0.contains(self) }
    }

    private static let specialIPv4 = [
        "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
        "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "192.168.0.0/16",
        "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
    ].compactMap(AddressBlock.init)

    /// Within 2000::/3, the only part that is given out.
    private static let specialIPv6 = [
        "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20",
    ].compactMap(AddressBlock.init)
}
