private import Glibc

/// Numeric IP addresses as the C library reads and prints them. An address is 4 or 16 bytes in
/// network order.
package enum IPAddressText {
    /// Reads `10.0.0.1` or `2001:db8::1`; nil for anything else, also for `010.0.0.1` and `10.1`.
    package static func parse(_ text: [UInt8]) -> [UInt8]? {
        guard text.count < INET6_ADDRSTRLEN, !text.contains(0) else { return nil }
        let isIPv6 = text.contains(UInt8(ascii: ":"))
        let terminated = text.map { CChar(truncatingIfNeeded: $0) } + [0]
        var address = [UInt8](repeating: 0, count: isIPv6 ? 16 : 4)
        let result = unsafe inet_pton(isIPv6 ? AF_INET6 : AF_INET, terminated, &address)
        return result == 1 ? address : nil
    }

    package static func text(_ address: [UInt8]) -> String {
        precondition(address.count == 4 || address.count == 16, "\(address.count) bytes")
        var text = [UInt8](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let family = address.count == 4 ? AF_INET : AF_INET6
        _ = unsafe inet_ntop(family, address, &text, socklen_t(INET6_ADDRSTRLEN))
        return String(decoding: text.prefix { $0 != 0 }, as: UTF8.self)
    }
}
