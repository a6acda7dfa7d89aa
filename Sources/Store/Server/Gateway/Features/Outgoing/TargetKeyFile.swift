package import Crypto
package import Linux

/// The file with the key of stored targets. Every gateway needs the same one, and no node needs any.
package struct TargetKeyFile: Sendable {
    private static let limit: Int = 4_096

    package let path: String

    package init(path: String) { self.path = path }

    /// Where gateways look for it by default.
    package init(beside genesis: String) { path = "\(genesis).target-key" }

    package var exists: Bool { SmallFile.exists(path) }

    package func read() throws -> SecretKey {
        guard let key = SecretKey(file: try SmallFile.read(path, limit: Self.limit)) else {
            throw NodeFailure("\(path) is not a key from `daybook target create-key`")
        }
        return key
    }

    /// Durable on return.
    package func write(_ key: SecretKey) throws(SystemError) {
        try SmallFile.writeDurably(path, key.file, mode: 0o600)
    }
}
