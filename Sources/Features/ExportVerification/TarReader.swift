import Tar
package import Transparency

/// Appends at most `limit` bytes of a file to `bytes`; false at the end of the file.
package typealias ByteSource = (_ bytes: inout [UInt8], _ limit: Int) throws(ProofError) -> Bool

/// Reads the members of a tar in an order that the caller dictates. It accepts only what every `tar`
/// program unpacks alike: plain files, and zeros between and after them.
package struct TarReader {
    /// Bytes of one file in an export for `verify`; a longer one is refused. A gateway writes about 4 MiB of
    /// lines into one.
    package static let memberBytes: Int = 64 * 1_024 * 1_024
    /// Zeros after the last member, with which `tar` fills its last record; more are refused.
    private static let trailerBytes: Int = 1_024 * 1_024
    private static let advice: String =
        "If it was unpacked and packed again, verify the original file"

    private let scanner: TarScanner<ProofError>
    /// The next member; nil at the end of the archive.
    private var header: TarHeader?

    package init(_ source: @escaping ByteSource) throws(ProofError) {
        scanner = TarScanner(source)
        let block = try scanner.next()
        if case .cutOff(byteCount: 0) = block { throw ProofError("it is empty") }
        guard case .header = block else {
            throw ProofError(
                "it is no export, proof or backup. If it is compressed or encrypted, undo that first"
            )
        }
        header = try Self.plainFile(block)
    }

    /// Whether a file that begins with these bytes is a tar.
    package static func begins(_ bytes: [UInt8]) -> Bool {
        TarHeader(Array(bytes.prefix(TarBlock.byteCount))) != nil
    }

    /// The name of the next member, if there is one.
    package var nextName: String? { header?.name }

    /// The contents of the next member, which must have this name.
    package mutating func take(
        _ name: String, limit: Int = TarReader.memberBytes
    ) throws(ProofError) -> [UInt8] {
        guard let header else { throw ProofError("it has no \(name)") }
        guard header.name == name else {
            throw ProofError(
                "it has \(Self.quoted(header.name)) where an export has \(name). \(Self.advice)")
        }
        guard header.byteCount <= limit else { throw ProofError("\(name) is too long") }
        var contents: [UInt8] = []
        switch try scanner.readContents(of: header, { contents += $0 }) {
        case .cutOff: throw ProofError("it ends too early")
        case .hiddenBytes: throw ProofError("it has hidden bytes after \(name)")
        case .zeros: self.header = try Self.plainFile(try scanner.next())
        }
        return contents
    }

    /// Checks that nothing follows the members that were taken.
    package func finish() throws(ProofError) {
        if let header {
            throw ProofError("it has \(Self.quoted(header.name)) after the end of the export")
        }
        let rest = try scanner.read(upTo: Self.trailerBytes + 1)
        guard rest.count <= Self.trailerBytes, rest.allSatisfy({ $0 == 0 }) else {
            throw ProofError("it has hidden bytes after its end")
        }
        guard rest.count >= TarBlock.byteCount else { throw ProofError("it ends too early") }
    }

    /// The header in `block`; nil at the end of the archive.
    private static func plainFile(_ block: TarScanner<ProofError>.Block) throws(ProofError)
        -> TarHeader?
    {
        switch block {
        case .zeros: return nil
        case .cutOff: throw ProofError("it ends too early")
        case .damaged: throw ProofError("it has a damaged tar header")
        case .header(let header):
            guard header.isPlainFile else {
                let name = String(header.name.prefix { $0 != " " })
                throw ProofError("its member \(quoted(name)) is not a plain file. \(advice)")
            }
            return header
        }
    }

    /// A name from the file, so that it cannot pass for a sentence or control a terminal.
    private static func quoted(_ name: String) -> String {
        let shown: [UInt8] = name.utf8.prefix(40).map { (byte: UInt8) -> UInt8 in
            let isLetter: Bool = (0x61...0x7A).contains(byte | 0x20)
            return isLetter || "0123456789./@-".utf8.contains(byte) ? byte : UInt8(ascii: "?")
        }
        return "\"\(String(decoding: shown, as: UTF8.self))\""
    }
}
