/// An encoding that the C library's iconv can read. A byte order mark or the user chooses it.
package struct TextEncoding: Equatable, Sendable {
    package static let utf8: TextEncoding = .init(name: "utf-8")
    package static let utf16LittleEndian: TextEncoding = .init(name: "utf-16le", unitBytes: 2)
    package static let utf16BigEndian: TextEncoding = .init(name: "utf-16be", unitBytes: 2)
    static let utf32LittleEndian: TextEncoding = .init(name: "utf-32le", unitBytes: 4)
    static let utf32BigEndian: TextEncoding = .init(name: "utf-32be", unitBytes: 4)

    /// The name that iconv is given.
    package let name: String
    /// Bytes of a code unit: 2 in UTF-16, 4 in UTF-32, and otherwise 1.
    package private(set) var unitBytes: Int = 1

    package var isBigEndian: Bool { self == .utf16BigEndian || self == .utf32BigEndian }
}

extension TextEncoding {
    /// The encoding that a user means by `name`; nil if iconv does not know it.
    package init?(named name: String) {
        switch name.lowercased().filter({ $0 != "-" && $0 != "_" }) {
        case "utf8": self = .utf8
        case "utf16", "utf16le": self = .utf16LittleEndian
        case "utf16be": self = .utf16BigEndian
        case "utf32", "utf32le": self = .utf32LittleEndian
        case "utf32be": self = .utf32BigEndian
        // People mean Windows' code page. The library's Shift JIS would turn `\` into `¥` and `~`
        // into `‾`, and lacks characters such as `①`.
        case "shiftjis", "sjis", "xsjis", "mskanji", "csshiftjis": self.init(name: "cp932")
        default: self.init(name: name.lowercased())
        }
        guard TextDecoder(self) != nil else { return nil }
    }
}
