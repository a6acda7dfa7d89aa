import CCommit

/// The version of this build, and the commit that it was built from.
package struct Version {
    /// Ends in `-dev` between releases (docs/guides/upgrading.md).
    package static let text = "0.8.0"
    package static let current = Version(stamp: unsafe String(cString: daybook_commit()))

    private static let dirtySuffix = ".dirty"
    private static let shortHashLength = 12

    /// The full hash; nil for a build without git, or by plain `swift build`.
    package let commit: String?
    /// Whether the work tree had uncommitted changes.
    package let isDirty: Bool

    /// Parses what `tools/stamp` linked into the program.
    package init(stamp: String) {
        isDirty = stamp.hasSuffix(Self.dirtySuffix)
        let hash = stamp.dropLast(isDirty ? Self.dirtySuffix.count : 0)
        commit = hash.isEmpty ? nil : String(hash)
    }

    /// The version with the commit as SemVer build metadata. It is one word, so that the other
    /// fields of `daybook version` stay where scripts expect them.
    package var withCommit: String {
        let hash = commit?.prefix(Self.shortHashLength) ?? "unknown"
        return "\(Self.text)+commit.\(hash)\(isDirty ? Self.dirtySuffix : "")"
    }
}
