import Bytes

/// Files one behind the other, as every system unpacks them (POSIX.1-2017, pax, "ustar Interchange Format").
package enum TarFile {
    package static let blockBytes = 512
    private static let magic = Array("ustar\u{0}00".utf8)
    private static let gnuMagic: [UInt8] = Array("ustar  \u{0}".utf8)
    /// Where the parts of a header are, and how long.
    private static let (name, size, checksum) = (0..<100, 124..<136, 148..<156)

    /// Appends a file that everybody may read.
    static func append(
        _ contents: [UInt8], named name: String, modified seconds: UInt64,
        to output: inout [UInt8]
    ) {
        var header = [UInt8](repeating: 0, count: blockBytes)
        put(Array(name.utf8), in: self.name, of: &header)
        put(octal(0o644, digits: 7), in: 100..<108, of: &header)
        put(octal(0, digits: 7), in: 108..<116, of: &header)
        put(octal(0, digits: 7), in: 116..<124, of: &header)
        put(octal(UInt64(contents.count), digits: 11), in: size, of: &header)
        put(octal(seconds, digits: 11), in: 136..<148, of: &header)
        header[156] = UInt8(ascii: "0")
        put(magic, in: 257..<265, of: &header)
        put(octal(sum(header), digits: 6) + [0, 0x20], in: checksum, of: &header)
        output += header
        output += contents
        output += [UInt8](repeating: 0, count: padding(behind: contents.count))
    }

    /// Appends what says that no file follows.
    static func end(_ output: inout [UInt8]) {
        output += [UInt8](repeating: 0, count: 2 * blockBytes)
    }

    /// Bytes between a file of so many and the next header.
    package static func padding(behind count: Int) -> Int {
        (blockBytes - count % blockBytes) % blockBytes
    }

    /// Name and size of the file behind a header; nil where it is none.
    package static func read(_ header: Span<UInt8>) -> (name: String, byteCount: Int)? {
        guard header.count == blockBytes, header.copy(257..<262).elementsEqual(magic.prefix(5)),
            let byteCount = Int(text(size, header), radix: 8), byteCount >= 0,
            let said = UInt64(text(checksum, header), radix: 8),
            said == sum(header.copy(0..<blockBytes))
        else { return nil }
        return (text(name, header), byteCount)
    }

    /// Whether every `tar` program takes a header that `read` accepts for a regular file with that
    /// name and size: no link, extension or prefix, and nothing after the name or a number.
    package static func isPlainFile(_ header: [UInt8]) -> Bool {
        let isNumber = { (field: Range<Int>) -> Bool in
            header[field].drop { (0x30...0x37).contains($0) }.allSatisfy { $0 == 0 || $0 == 0x20 }
        }
        let isEmpty = { (bytes: ArraySlice<UInt8>) -> Bool in bytes.allSatisfy { $0 == 0 } }
        return [magic, gnuMagic].contains(Array(header[257..<265]))
            && [0, UInt8(ascii: "0")].contains(header[156])
            && isEmpty(header[name].drop { $0 > 0x20 })
            && isEmpty(header[157..<257]) && isEmpty(header[345...])
            && [100..<108, 108..<116, 116..<124, size, 136..<148, checksum, 329..<337, 337..<345]
                .allSatisfy(isNumber)
    }

    private static func text(_ range: Range<Int>, _ header: Span<UInt8>) -> String {
        String(decoding: header.copy(range).prefix { $0 != 0 && $0 != 0x20 }, as: UTF8.self)
    }

    /// Of all bytes, those of the checksum taken for spaces.
    private static func sum(_ header: [UInt8]) -> UInt64 {
        header.indices.reduce(0) { $0 + (checksum.contains($1) ? 0x20 : UInt64(header[$1])) }
    }

    private static func octal(_ number: UInt64, digits: Int) -> [UInt8] {
        let text = String(number, radix: 8)
        return [UInt8](repeating: 0x30, count: max(0, digits - text.utf8.count)) + text.utf8
    }

    private static func put(_ bytes: [UInt8], in range: Range<Int>, of header: inout [UInt8]) {
        precondition(bytes.count <= range.count, "\(bytes.count) bytes in \(range) of a header")
        header.replaceSubrange(range.lowerBound..<(range.lowerBound + bytes.count), with: bytes)
    }
}
