import Tar
import Testing

struct TarScannerTests {
    private struct ReadError: Error {}

    private let writer: TarWriter = .init(modifiedSeconds: 8)

    /// Headers at 0 and 1,024, five bytes of contents at 512, and zeros from 1,536 on.
    private var archive: [UInt8] {
        var bytes: [UInt8] = []
        writer.append(Array("hello".utf8), named: "a", mode: 0o640, to: &bytes)
        writer.append([], named: "b", mode: 0o640, to: &bytes)
        return bytes + TarWriter.end
    }

    /// What the scanner finds, up to the first block that is no header.
    private func findings(of scanner: TarScanner<Never>) -> [String] {
        var found: [String] = []
        while true {
            let block = scanner.next()
            guard case .header(let header) = block else { return found + ["\(block)"] }
            var contents: [UInt8] = []
            let ending = scanner.readContents(of: header) { contents += $0 }
            found.append("\(header.name)=\(String(decoding: contents, as: UTF8.self)) \(ending)")
        }
    }

    @Test(arguments: [1, 7, 512, 4_096])
    func `members are read as written, however few bytes arrive at once`(_ step: Int) {
        let whole = TarScanner(bytes: archive)
        let scanner = TarScanner<Never> { bytes, limit in
            let piece = whole.read(upTo: min(limit, step))
            bytes += piece
            return !piece.isEmpty
        }
        #expect(findings(of: scanner) == ["a=hello zeros", "b= zeros", "zeros"])
        #expect(scanner.read(upTo: 1_000).count == 512)
    }

    @Test func `an archive that ends at any byte before its zeros is cut off`() {
        for count in 0..<2_048 {
            let found = findings(of: TarScanner(bytes: Array(archive.prefix(count))))
            let isInMember = (512..<1_024).contains(count)
            #expect(found.last == "cutOff(byteCount: \(isInMember ? 0 : count % 512))")
            #expect(found.contains { $0.hasSuffix(" cutOff") } == isInMember)
        }
    }

    @Test func `bytes in the padding and a damaged header are reported`() {
        var bytes = archive
        bytes[1_023] = 1
        bytes[1_024] ^= 1
        #expect(findings(of: TarScanner(bytes: bytes)) == ["a=hello hiddenBytes", "damaged"])
    }

    @Test func `the largest size in a header reserves no memory`() {
        let bytes = writer.header("a", byteCount: (1 << 36) - 1, mode: 0o640) + Array("x".utf8)
        #expect(findings(of: TarScanner(bytes: bytes)) == ["a=x cutOff", "cutOff(byteCount: 0)"])
    }

    @Test func `long contents come in pieces`() throws {
        let block = writer.header("a", byteCount: (1 << 20) + 512, mode: 0o640)
        let header = try #require(TarHeader(block))
        let scanner = TarScanner(bytes: [UInt8](repeating: 1, count: 2 << 20))
        var counts: [Int] = []
        let ending = scanner.readContents(of: header) { counts.append($0.count) }
        #expect(ending == .zeros && counts == [1 << 20, 512])
    }

    @Test func `an error of the source reaches the caller`() {
        let scanner = TarScanner<any Error> { _, _ in throw ReadError() }
        #expect(throws: ReadError.self) { try scanner.next() }
    }
}
