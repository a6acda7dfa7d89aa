import SegmentLog

/// The result of inspecting one file.
package struct FileReport: Equatable, Sendable {
    package let file: String
    package let byteCount: Int
    /// A short description of the file's kind and contents.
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
