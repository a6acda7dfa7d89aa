/// The layout of a tar (POSIX.1-2017, pax, "ustar Interchange Format"). Each member is a header
/// block and its contents, padded to whole blocks. Two blocks of zeros end the archive.
package enum TarBlock {
    package static let byteCount: Int = 512

    // The fields of a header. Numbers are octal text.
    static let name: Range<Int> = 0..<100
    static let mode: Range<Int> = 100..<108
    static let userID: Range<Int> = 108..<116
    static let groupID: Range<Int> = 116..<124
    static let size: Range<Int> = 124..<136
    static let modified: Range<Int> = 136..<148
    static let checksum: Range<Int> = 148..<156
    static let type: Int = 156
    static let linkName: Range<Int> = 157..<257
    static let magic: Range<Int> = 257..<265
    static let userName: Range<Int> = 265..<297
    static let groupName: Range<Int> = 297..<329
    static let deviceMajor: Range<Int> = 329..<337
    static let deviceMinor: Range<Int> = 337..<345
    /// With the unused bytes after it.
    static let prefix: Range<Int> = 345..<512

    static let posixMagic: [UInt8] = Array("ustar\u{0}00".utf8)
    static let gnuMagic: [UInt8] = Array("ustar  \u{0}".utf8)

    /// Bytes between contents of this size and the next header.
    package static func paddingBytes(after size: Int) -> Int {
        (byteCount - size % byteCount) % byteCount
    }

    /// The sum of a header's bytes, with spaces in place of the checksum.
    static func sum(of header: [UInt8]) -> UInt64 {
        header.indices.reduce(0) { $0 + (checksum.contains($1) ? 0x20 : UInt64(header[$1])) }
    }
}
