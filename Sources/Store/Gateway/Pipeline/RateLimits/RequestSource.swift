import Bytes
package import HTTPWire

/// Whom a request is counted against.
package struct RequestSource: Equatable, Sendable {
    package let address: ClientAddress
    /// A proxy that is trusted said so; otherwise it is the connection's other end.
    package let isForwarded: Bool

    package init(address: ClientAddress, isForwarded: Bool) {
        self.address = address
        self.isForwarded = isForwarded
    }

    /// A process of this machine: 127.0.0.1.
    package static let local = RequestSource(
        address: ClientAddress(high: 0, low: 0xFFFF << 32 | 127 << 24 | 1), isForwarded: false)

    /// Whether this is a local process that is no proxy. Only its failed logins are limited.
    package var isExempt: Bool { address.isLoopback && !isForwarded }

    /// The address that the last proxy which is not trusted had, or that of the client.
    ///
    /// `X-Forwarded-For` is read from its end, each proxy having appended the address that it saw, some with
    /// a port. Only what a trusted one appended is believed: what stands further in front is the client's
    /// word. What is no address ends the reading: then the proxy that said it is counted.
    package static func of(
        _ head: HTTPHead, in bytes: Span<UInt8>, peer: ClientAddress, trusted: [AddressBlock]
    ) -> RequestSource {
        guard trusted.contains(where: { $0.contains(peer) }) else {
            return RequestSource(address: peer, isForwarded: false)
        }
        var hops: [ArraySlice<UInt8>] = []
        let name = "x-forwarded-for".utf8
        for field in head.fields
        where bytes.copy(field.name).map({ (65...90).contains($0) ? $0 | 0x20 : $0 })
            .elementsEqual(name)
        {
            hops += bytes.copy(field.value).split(
                separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
        }
        var address = peer
        while trusted.contains(where: { $0.contains(address) }), let hop = hops.popLast(),
            let said = ClientAddress(hop: hop)
        {
            address = said
        }
        return RequestSource(address: address, isForwarded: true)
    }
}

extension ClientAddress {
    /// Reads what a proxy says: an address with or without a port, an IPv6 one in brackets or not.
    fileprivate init?(hop: ArraySlice<UInt8>) {
        let text = hop.drop { $0 == 0x20 || $0 == 0x09 }
        let end = text.lastIndex { $0 != 0x20 && $0 != 0x09 }.map { $0 + 1 } ?? text.startIndex
        let word = String(decoding: text[..<end], as: UTF8.self)
        if let address = ClientAddress(word.utf8) {
            self = address
        } else {
            self.init(endpoint: word.hasSuffix("]") ? word + ":0" : word)
        }
    }
}
