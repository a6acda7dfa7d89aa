/// Reads a tar from front to back: a header, the member's contents, the next header. The scanner
/// reports what it finds, and each caller decides what to accept. It never reads ahead.
package struct TarScanner<Failure: Error> {
    /// Appends at most `limit` bytes of the archive to `bytes`; false at the end of the input.
    package typealias Source = (_ bytes: inout [UInt8], _ limit: Int) throws(Failure) -> Bool

    /// A block at the position where a header is expected.
    package enum Block {
        case header(TarHeader)
        /// Two blocks of zeros end an archive.
        case zeros
        case damaged
        /// The input ends after this many bytes of the block.
        case cutOff(byteCount: Int)
    }

    /// How a member ends: with padding of zeros, with other padding, or too early.
    package enum Ending { case zeros, hiddenBytes, cutOff }

    /// Bytes that the source is asked for at once; longer contents come in several pieces.
    private static var pieceBytes: Int { 1 << 20 }

    private let source: Source

    package init(_ source: @escaping Source) {
        self.source = source
    }

    /// Reads one block. After a header, call `readContents` before the next block.
    package func next() throws(Failure) -> Block {
        let block = try read(upTo: TarBlock.byteCount)
        guard block.count == TarBlock.byteCount else { return .cutOff(byteCount: block.count) }
        if block.allSatisfy({ $0 == 0 }) { return .zeros }
        return TarHeader(block).map(Block.header) ?? .damaged
    }

    /// Passes a member's contents to `consume` in pieces, and reads the padding.
    package func readContents(
        of header: TarHeader, _ consume: ([UInt8]) throws(Failure) -> Void
    ) throws(Failure) -> Ending {
        var remaining = header.byteCount
        var piece: [UInt8] = []
        while remaining > 0 {
            piece.removeAll(keepingCapacity: true)
            guard try source(&piece, min(remaining, Self.pieceBytes)) else { return .cutOff }
            remaining -= piece.count
            try consume(piece)
        }
        let paddingBytes = TarBlock.paddingBytes(after: header.byteCount)
        let padding = try read(upTo: paddingBytes)
        guard padding.count == paddingBytes else { return .cutOff }
        return padding.allSatisfy { $0 == 0 } ? .zeros : .hiddenBytes
    }

    /// The next bytes, whatever they are; fewer than `count` only at the end of the input.
    package func read(upTo count: Int) throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count, try source(&bytes, min(count - bytes.count, Self.pieceBytes)) {}
        return bytes
    }
}

extension TarScanner<Never> {
    /// A scanner of an archive in memory.
    package init(bytes archive: [UInt8]) {
        var rest = archive[...]
        self.init { bytes, limit in
            guard !rest.isEmpty else { return false }
            bytes += rest.prefix(limit)
            rest = rest.dropFirst(limit)
            return true
        }
    }
}
