import Bytes

/// The descriptions in the OpenAPI document. They are plain text, which is cheap to compile and is
/// parsed only when the document is first built.
///
/// In a table, lines with `#` name owners, and the lines `NAME: TEXT` below describe their members.
/// An owner is one of:
/// - a named schema, such as `Event`; or an operation, such as `create_event`, for its body
/// - an object without a name: by its path, such as `Cluster.backups`, or by its member, `.effect`
/// - `Envelope`, `compatible` and `index`, for what those responses and requests have in common
/// - `operations` and `headers`
///
/// Generators copy a text into comments and strings, so it has no backslash, no double quote, and no
/// star beside a slash.
enum Descriptions {
    private static let tables: [String] = [
        commonTable, eventTable, accessTable, clusterTable, retentionTable, monitorTable,
        operationTable,
    ]

    private static let byOwner: [String: [String: String]] = {
        var found: [String: [String: String]] = [:]
        var owners: [String] = []
        for line in tables.flatMap({
            $0.split(ascii: "\n", omittingEmptySubsequences: false) + [""]
        }) {
            if line.isEmpty {
                owners = []
            } else if line.hasPrefix("#") {
                owners += line.split(ascii: " ").dropFirst()
            } else {
                let parts: [String] = line.split(ascii: ":", maxSplits: 1)
                guard parts.count == 2 else { continue }
                let text = String(parts[1].dropFirst())
                for owner in owners { found[owner, default: [:]][parts[0]] = text }
            }
        }
        return found
    }()

    /// The text of the first owner that has one. A test finds any that is missing.
    static func text(of name: String, in owners: [String]) -> String? {
        owners.lazy.compactMap { byOwner[$0]?[name] }.first
    }
}
