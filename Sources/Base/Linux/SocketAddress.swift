internal import CLinux

/// An IPv4 or IPv6 address with a port, in the kernel's form.
package struct SocketAddress: Hashable, Sendable, CustomStringConvertible {
    /// The address as it was given, `host:port`.
    package let description: String
    /// A `sockaddr`.
    let bytes: [UInt8]

    /// Addresses of one name that are used. The rest is left out.
    package static let limit = 16

    private init(description: String, bytes: [UInt8]) {
        self.description = description
        self.bytes = bytes
    }

    /// The first of `all`: what a server listens on.
    package init(_ text: String) throws(AddressError) {
        self = try Self.all(text)[0]
    }

    /// Reads `127.0.0.1:7400`, `[::1]:7400` or `name:7400`; `*:7400` is every address.
    ///
    /// A name is looked up, which may take minutes: loops ask an `AddressBook`. It may have several
    /// addresses, at least one; those of IPv4 come first.
    package static func all(_ text: String) throws(AddressError) -> [SocketAddress] {
        try resolved(text, isNumeric: false) ?? []
    }

    /// The same without a look-up; nil when the host is a name.
    package static func numeric(_ text: String) throws(AddressError) -> SocketAddress? {
        try resolved(text, isNumeric: true)?[0]
    }

    private static func resolved(
        _ text: String, isNumeric: Bool
    ) throws(AddressError) -> [SocketAddress]? {
        let (host, port) = try Self.split(text)
        let size = Int(DAYBOOK_ADDRESS_BYTES)
        var bytes = [UInt8](repeating: 0, count: size * limit)
        var lengths = [UInt32](repeating: 0, count: limit)
        let count = unsafe daybook_resolve(
            host == "*" ? "0.0.0.0" : host, port, isNumeric ? 1 : 0, &bytes, &lengths,
            Int32(limit))
        if isNumeric, daybook_is_name(count) != 0 { return nil }
        guard count > 0 else {
            let reason = unsafe daybook_resolver_text(count).map { unsafe String(cString: $0) }
            throw AddressError(text: text, reason: reason ?? "resolver error \(count)")
        }
        return (0..<Int(count)).map { place in
            let start = place * size
            return SocketAddress(
                description: text, bytes: Array(bytes[start..<(start + Int(lengths[place]))]))
        }
    }

    /// Whether it was given as `*:PORT`. A listener then takes IPv6 too, where the host has it.
    var isEveryAddress: Bool { description.hasPrefix("*:") }

    package var isIPv6: Bool { bytes.count >= 24 }

    /// Whether no other machine can reach it.
    package var isLoopback: Bool {
        // sockaddr_in has the address at 4, sockaddr_in6 at 8.
        guard bytes.count >= 24 else { return bytes.count >= 8 && bytes[4] == 127 }
        let address = bytes[8..<24]
        return address.elementsEqual([UInt8](repeating: 0, count: 15) + [1])
            || address.prefix(13).elementsEqual([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF, 127])
    }

    /// The address without its port, as a number of 128 bits: that of IPv4 as IPv6 maps it (RFC 4291 section 2.5.5.2).
    package var number: (high: UInt64, low: UInt64) {
        // sockaddr_in has the address at 4, sockaddr_in6 at 8.
        let number = { (range: Range<Int>) in
            bytes[range].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        }
        guard bytes.count >= 24 else { return (0, 0xFFFF << 32 | number(4..<8)) }
        return (number(8..<16), number(16..<24))
    }

    /// Whether `text` is an address of this machine that no other can reach. False for what is no
    /// address. A name is looked up: at the start, never in a loop.
    package static func isLoopback(_ text: String) -> Bool {
        (try? all(text))?.allSatisfy(\.isLoopback) ?? false
    }

    /// The host without brackets, and the port as it was given.
    private static func split(_ text: String) throws(AddressError) -> (String, String) {
        guard let colon = text.lastIndex(of: ":") else {
            throw AddressError(text: text, reason: "no port: write host:port")
        }
        var host = text[..<colon]
        let port = text[text.index(after: colon)...]
        guard !port.isEmpty, port.utf8.allSatisfy({ (48...57).contains($0) }), UInt16(port) != nil
        else { throw AddressError(text: text, reason: "the port is not a number up to 65535") }
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = host.dropFirst().dropLast()
        } else if host.contains(":") {
            throw AddressError(text: text, reason: "write an IPv6 address as [address]:port")
        }
        guard !host.isEmpty else { throw AddressError(text: text, reason: "no host") }
        guard !text.utf8.contains(0) else {
            throw AddressError(text: text, reason: "a zero byte")
        }
        return (String(host), String(port))
    }
}

/// A `host:port` that means no address, and why.
package struct AddressError: Error, Equatable, Sendable, CustomStringConvertible {
    package let text: String
    package let reason: String
    /// Whether the look-up was still running when the wait ended.
    package let isTimeout: Bool

    package init(text: String, reason: String, isTimeout: Bool = false) {
        self.text = text
        self.reason = reason
        self.isTimeout = isTimeout
    }

    package var description: String { "address \"\(text)\": \(reason)" }
}
