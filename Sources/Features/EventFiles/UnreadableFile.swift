import Bytes

/// Why nothing can be read of a file, or nothing more: one message for people, to be put behind the
/// file's name.
package struct UnreadableFile: Error, Equatable, Sendable, CustomStringConvertible {
    package let description: String
    /// Flags that would read the file, as the words of a command line. They are a guess.
    package let suggestion: [String]
    /// Warnings about the suggestion, as sentences.
    package let doubts: [String]

    package init(_ description: String, suggestion: [String] = [], doubts: [String] = []) {
        self.doubts = doubts
        self.description = description
        self.suggestion = suggestion
    }

    /// An event or row that exceeds `EventFile.endlessBytes`.
    static func endless(line: UInt64) -> UnreadableFile {
        UnreadableFile(
            "has an event in line \(line) that does not end within "
                + "\(EventFile.endlessBytes >> 20) MiB (is a quote or a brace missing?): "
                + "the rest of the file was not read")
    }
}

/// Formats of other programs, by what their files begin with.
enum ForeignFormat {
    private static let marks: [(bytes: [UInt8], name: String)] = [
        ([0xD0, 0xCF, 0x11, 0xE0], "is an Excel workbook (.xls): \(csv)"),
        (Array("%PDF-".utf8), "is a PDF document: export the original table as CSV"),
        (Array("{\\rtf".utf8), "is formatted text (RTF): save it as plain text"),
        (Array("SQLite format 3".utf8), "is an SQLite database: export the table as CSV"),
        (Array("BZh".utf8), "is compressed with bzip2: decompress it, or use gzip"),
        ([0xFD, 0x37, 0x7A, 0x58, 0x5A], "is compressed with xz: decompress it, or use gzip"),
        ([0x28, 0xB5, 0x2F, 0xFD], "is compressed with zstd: decompress it, or use gzip"),
        ([0x37, 0x7A, 0xBC, 0xAF], "is a 7z archive: unpack it first"),
    ]
    private static let csv = "save it as CSV UTF-8"

    /// A message that names the format of a file beginning with `head`; nil if it may be text.
    static func name(_ head: [UInt8]) -> String? {
        if let mark = marks.first(where: { head.starts(with: $0.bytes) }) { return mark.name }
        if head.starts(with: [0x50, 0x4B, 0x03, 0x04]) { return archive(head) }
        // The mark stands at byte 15, in old files at 525.
        if head.starts(with: [0, 1, 0, 0]), contains("HBAM", head.prefix(600)) {
            return "is a FileMaker database: export its records as merge file (.mer) or CSV"
        }
        return nil
    }

    /// Workbooks are ZIP archives with files of certain names.
    private static func archive(_ head: [UInt8]) -> String {
        if contains("xl/", head[...]) { return "is an Excel workbook: \(csv)" }
        if contains("opendocument.spreadsheet", head[...]) {
            return "is an OpenDocument spreadsheet: \(csv)"
        }
        if contains("Index/", head[...]) { return "is a Numbers document: export it as CSV" }
        return "is a ZIP archive: unpack it first"
    }

    private static func contains(_ text: String, _ bytes: ArraySlice<UInt8>) -> Bool {
        let wanted = Array(text.utf8)
        return bytes.indices.contains { bytes[$0...].starts(with: wanted) }
    }

    /// The same of text: markup holds no rows.
    static func markup(_ text: ArraySlice<UInt8>) -> String? {
        guard text.first == UInt8(ascii: "<") else { return nil }
        return "is XML or HTML: export the records as merge file (.mer) or CSV"
    }
}
