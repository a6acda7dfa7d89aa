/// Files for one host in one file, which `tar -xf` unpacks (POSIX.1-2017, pax, "ustar Interchange
/// Format").
struct TarArchive {
    private static let blockBytes = 512
    /// Bytes of a name; those of `HostFiles` are shorter.
    static let nameBytes = 100
    /// Seconds since 1970, of all files.
    let time: Int64
    private var blocks: [UInt8] = []

    init(time: Int64) { self.time = time }

    /// The archive as a file: two empty blocks end it.
    var bytes: [UInt8] { blocks + [UInt8](repeating: 0, count: 2 * Self.blockBytes) }

    /// Adds a file of root's that others have no part in.
    mutating func append(_ name: String, _ contents: [UInt8]) {
        precondition(name.utf8.count <= Self.nameBytes, "\(name) is too long for an archive")
        var header = [UInt8](repeating: 0, count: Self.blockBytes)
        func put(_ text: String, at offset: Int) {
            header.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        }
        put(name, at: 0)
        put(Self.octal(0o640, digits: 7), at: 100)
        put(Self.octal(0, digits: 7), at: 108)
        put(Self.octal(0, digits: 7), at: 116)
        put(Self.octal(contents.count, digits: 11), at: 124)
        put(Self.octal(Int(time), digits: 11), at: 136)
        // The checksum counts itself as spaces.
        put("        ", at: 148)
        put("0", at: 156)
        put("ustar\u{0}00root", at: 257)
        put("root", at: 297)
        let sum = header.reduce(0) { $0 + Int($1) }
        put(Self.octal(sum, digits: 6) + "\u{0} ", at: 148)
        blocks += header
        blocks += contents
        let rest = contents.count % Self.blockBytes
        if rest > 0 { blocks += [UInt8](repeating: 0, count: Self.blockBytes - rest) }
    }

    private static func octal(_ number: Int, digits: Int) -> String {
        let text = String(number, radix: 8)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
