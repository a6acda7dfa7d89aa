import Testing

@testable import Tar

struct TarTests {
    private let writer: TarWriter = .init(modifiedSeconds: 8, owner: "root")

    /// The header of a file `a` of five bytes, with `text` at `offset` and a checksum that fits.
    private func header(with text: String, at offset: Int) -> [UInt8] {
        var block: [UInt8] = writer.header("a", byteCount: 5, mode: 0o640)
        block.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        let sum = String(TarBlock.sum(of: block), radix: 8)
        block.replaceSubrange((154 - sum.utf8.count)..<154, with: sum.utf8)
        return block
    }

    @Test func `an archive has a header of 512 bytes for each file, and two empty blocks`() {
        var bytes: [UInt8] = []
        writer.append(Array("hello".utf8), named: "a", mode: 0o640, to: &bytes)
        writer.append([], named: "b", mode: 0o640, to: &bytes)
        bytes += TarWriter.end
        #expect(bytes.count == 5 * 512)
        var expected = [UInt8](repeating: 0, count: 1_024)
        let fields: [(Int, String)] = [
            (0, "a"), (100, "0000640"), (108, "0000000"), (116, "0000000"), (124, "00000000005"),
            (136, "00000000010"), (148, "007710\u{0} "), (156, "0"), (257, "ustar\u{0}00"),
            (265, "root"), (297, "root"), (512, "hello"),
        ]
        for (offset, text) in fields {
            expected.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        }
        #expect(Array(bytes[..<1_024]) == expected)
        #expect(bytes[1_536...].allSatisfy { $0 == 0 })
    }

    @Test(arguments: [(0, 0), (1, 511), (511, 1), (512, 0), (513, 511)])
    func `contents are padded to whole blocks`(_ size: Int, _ padding: Int) {
        #expect(TarWriter.padding(after: size) == [UInt8](repeating: 0, count: padding))
    }

    @Test func `a header is read as it was written`() throws {
        let name = String(repeating: "n", count: TarWriter.nameBytes)
        let file: TarHeader = try #require(
            TarHeader(writer.header(name, byteCount: 1 << 33, mode: 0o600)))
        #expect(file.name == name && file.byteCount == 1 << 33)
        #expect(file.kind == .file && file.isPlainFile)
        let folder: TarHeader = try #require(
            TarHeader(writer.header("d/", byteCount: 0, mode: 0o700)))
        #expect(folder.kind == .directory && !folder.isPlainFile)
    }

    @Test func `a damaged or short block is no header`() {
        var block: [UInt8] = writer.header("a", byteCount: 5, mode: 0o640)
        #expect(TarHeader(Array(block.dropLast())) == nil)
        block[0] ^= 1
        #expect(TarHeader(block) == nil)
        #expect(TarHeader([UInt8](repeating: 0, count: 512)) == nil)
        #expect(TarHeader(header(with: "-", at: 124)) == nil)
        #expect(TarHeader(header(with: "9", at: 124)) == nil)
        #expect(TarHeader(header(with: "x", at: 257)) == nil)
    }

    @Test(arguments: [
        (" b", 1), ("b", 2), ("x", 100), (" 1", 130), ("2", 156), ("x", 156), ("b", 157),
        ("1", 263), ("d", 345),
    ]) func `a header that programs may read differently is no plain file`(
        _ text: String, _ offset: Int
    ) throws {
        let parsed: TarHeader = try #require(TarHeader(header(with: text, at: offset)))
        #expect(!parsed.isPlainFile)
    }

    @Test func `a file that GNU tar wrote is plain`() {
        #expect(TarHeader(header(with: "ustar  \u{0}", at: 257))?.isPlainFile == true)
    }
}
