import CommandLine
import Linux

/// The secret under which the keys in a bucket are encrypted.
package struct KeySecret: Equatable, Sendable {
    package static let variable: String = "DAYBOOK_BACKUP_SECRET"
    package static let clusterVariable: String = "DAYBOOK_CLUSTER_SECRET"
    /// Nothing is encrypted under a shorter secret, because a bucket's reader can guess without limit.
    static let leastCharacters: Int = 12

    package let text: String
    /// Its name in messages, which never quote the text.
    let source: String

    /// The cluster's secret from `file`, or else from its variable; nil if neither is given.
    package static func ofCluster(file: String?) throws -> KeySecret? {
        let variable = Environment.value(clusterVariable).flatMap { $0.isEmpty ? nil : $0 }
        return try (file.map { try TextFile.read($0, limit: 4_096) } ?? variable).map {
            KeySecret(text: digits($0), source: "the cluster's secret")
        }
    }

    private static func digits(_ text: String) -> String {
        text.filter { !$0.isWhitespace }.lowercased()
    }

    /// The secrets that this process has, the backups' own first.
    static func all(clusterFile: String? = nil) throws -> [KeySecret] {
        let words = (Environment.value(variable) ?? "").split(whereSeparator: \.isWhitespace)
        let text = words.joined(separator: " ")
        // The variable may hold a lost cluster's secret, which must count the same there.
        let isDigits = digits(text).count == 64 && digits(text).allSatisfy(\.isHexDigit)
        let own = KeySecret(text: isDigits ? digits(text) : text, source: variable)
        let file = clusterFile ?? Environment.value("\(clusterVariable)_FILE")
        return try [own, ofCluster(file: file == "" ? nil : file)].compactMap(\.self)
            .filter { !$0.text.isEmpty }
    }

    /// The secret for new uploads; nil if there is none.
    package static func forSaving(clusterFile: String? = nil) throws -> KeySecret? {
        guard let secret = try all(clusterFile: clusterFile).first else { return nil }
        guard secret.text.count >= leastCharacters else {
            throw UsageError(
                "\(secret.source) must have at least \(leastCharacters) characters. Make one with "
                    + "`openssl rand -hex 32`")
        }
        return secret
    }
}
