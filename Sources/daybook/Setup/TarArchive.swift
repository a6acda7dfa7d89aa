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

    /// The archive as a file.
    var bytes: [UInt8] { blocks + Self.end }

    /// Two empty blocks end an archive.
    static let end = [UInt8](repeating: 0, count: 2 * blockBytes)

    /// Adds a file of root's that others have no part in.
    mutating func append(_ name: String, _ contents: [UInt8]) {
        blocks += header(name, byteCount: contents.count, mode: 0o640, owner: "root")
        blocks += contents
        blocks += Self.padding(after: contents.count)
    }

    /// The block before a file's bytes. A name that ends with a slash is a directory's. Run as root,
    /// `tar` gives the file to the user and group called `owner`.
    func header(_ name: String, byteCount: Int, mode: Int, owner: String) -> [UInt8] {
        precondition(name.utf8.count <= Self.nameBytes, "\(name) is too long for an archive")
        var header = [UInt8](repeating: 0, count: Self.blockBytes)
        func put(_ text: String, at offset: Int) {
            header.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        }
        put(name, at: 0)
        put(Self.octal(mode, digits: 7), at: 100)
        put(Self.octal(0, digits: 7), at: 108)
        put(Self.octal(0, digits: 7), at: 116)
        put(Self.octal(byteCount, digits: 11), at: 124)
        put(Self.octal(Int(time), digits: 11), at: 136)
        // The checksum counts itself as spaces.
        put("        ", at: 148)
        put(name.hasSuffix("/") ? "5" : "0", at: 156)
        put("ustar\u{0}00" + owner, at: 257)
        put(owner, at: 297)
        let sum = header.reduce(0) { $0 + Int($1) }
        put(Self.octal(sum, digits: 6) + "\u{0} ", at: 148)
        return header
    }

    /// What fills the last block of a file.
    static func padding(after byteCount: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: (blockBytes - byteCount % blockBytes) % blockBytes)
    }

    private static func octal(_ number: Int, digits: Int) -> String {
        let text = String(number, radix: 8)
        return String(repeating: "0", count: max(0, digits - text.count)) + text
    }
}
