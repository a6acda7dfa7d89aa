import SegmentLog

/// What was found of one file.
package struct FileReport: Equatable, Sendable {
    package let file: String
    package let byteCount: Int
    /// What the file is and holds, in a few words.
    package let contents: String
    package let damage: [Damage]

    package init(_ file: String, _ byteCount: Int, _ contents: String, _ damage: [Damage] = []) {
        self.file = file
        self.byteCount = byteCount
        self.contents = contents
        self.damage = damage
    }

    /// It is named like a segment, but is none of the log's.
    package var isStray: Bool { self == .stranger(file) }

    static func stranger(_ name: String) -> FileReport {
        FileReport(name, 0, "stranger", [Damage(0..<0, LogDefect.name)])
    }
}
