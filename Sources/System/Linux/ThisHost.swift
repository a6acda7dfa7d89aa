internal import Glibc

/// The machine or container in which this process runs.
package enum ThisHost {
    /// The host name as `hostname` prints it. No resolver is asked.
    package static var name: String {
        var characters = [CChar](repeating: 0, count: 256)
        _ = unsafe gethostname(&characters, 255)
        let bytes: [UInt8] = characters.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
