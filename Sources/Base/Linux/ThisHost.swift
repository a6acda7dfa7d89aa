internal import CLinux
internal import Glibc

/// The machine or container in which this process runs.
package enum ThisHost {
    /// The host name as `hostname` prints it. No resolver is asked.
    package static var name: String {
        var characters = [CChar](repeating: 0, count: 256)
        _ = unsafe gethostname(&characters, 255)
        return text(characters)
    }

    /// The host name as `hostname -f` prints it; empty if the resolver does not know the host.
    package static var canonicalName: String {
        var characters = [CChar](repeating: 0, count: 256)
        unsafe daybook_canonical_name(name, &characters, 256)
        return text(characters)
    }

    package static func has(_ address: SocketAddress) -> Bool {
        unsafe daybook_is_own_address(address.bytes, UInt32(address.bytes.count)) != 0
    }

    private static func text(_ characters: [CChar]) -> String {
        let bytes: [UInt8] = characters.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
