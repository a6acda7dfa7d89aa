/// Encodes the members of a tar. It keeps no bytes, so an archive can be streamed.
package struct TarWriter: Sendable {
    /// Bytes of a member's name. Callers refuse longer names.
    package static let nameBytes: Int = TarBlock.name.count
    /// Follows the last member.
    package static let end: [UInt8] = .init(repeating: 0, count: 2 * TarBlock.byteCount)

    private let modifiedSeconds: UInt64
    private let owner: String

    /// All members get this time, in seconds since 1970. Run as root, `tar` gives them to the user
    /// and group called `owner`, or to root.
    package init(modifiedSeconds: Int64, owner: String = "") {
        self.modifiedSeconds = UInt64(clamping: modifiedSeconds)
        self.owner = owner
    }

    /// Appends a whole file.
    package func append(
        _ contents: [UInt8], named name: String, mode: UInt64, to output: inout [UInt8]
    ) {
        output += header(name, byteCount: contents.count, mode: mode)
        output += contents
        output += Self.padding(after: contents.count)
    }

    /// The block before a member's contents. A name that ends with a slash is a directory's.
    package func header(_ name: String, byteCount: Int, mode: UInt64) -> [UInt8] {
        var header = [UInt8](repeating: 0, count: TarBlock.byteCount)
        func put(_ bytes: [UInt8], in field: Range<Int>) {
            precondition(bytes.count <= field.count, "\(bytes.count) bytes in \(field) of \(name)")
            header.replaceSubrange(field.prefix(bytes.count), with: bytes)
        }
        put(Array(name.utf8), in: TarBlock.name)
        put(Self.octal(mode, digits: 7), in: TarBlock.mode)
        put(Self.octal(0, digits: 7), in: TarBlock.userID)
        put(Self.octal(0, digits: 7), in: TarBlock.groupID)
        put(Self.octal(UInt64(byteCount), digits: 11), in: TarBlock.size)
        put(Self.octal(modifiedSeconds, digits: 11), in: TarBlock.modified)
        header[TarBlock.type] = UInt8(ascii: name.hasSuffix("/") ? "5" : "0")
        put(TarBlock.posixMagic, in: TarBlock.magic)
        put(Array(owner.utf8), in: TarBlock.userName)
        put(Array(owner.utf8), in: TarBlock.groupName)
        let sum: UInt64 = TarBlock.sum(of: header)
        put(Self.octal(sum, digits: 6) + [0, 0x20], in: TarBlock.checksum)
        return header
    }

    /// Follows contents of this size.
    package static func padding(after byteCount: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: TarBlock.paddingBytes(after: byteCount))
    }

    private static func octal(_ number: UInt64, digits: Int) -> [UInt8] {
        let text: [UInt8] = Array(String(number, radix: 8).utf8)
        return [UInt8](repeating: 0x30, count: max(0, digits - text.count)) + text
    }
}
