package import Bytes

/// The name of a `TailPiece`: `LAST-PREVIOUS-DIGEST.piece`. A listing alone shows whether the pieces
/// form a chain, and two writers never give one name to different bytes.
package struct PieceName: Equatable, Comparable, Sendable, CustomStringConvertible {
    private static let suffix: String = ".piece"
    private static let indexDigits: Int = 20

    /// The index of the piece's last entry.
    package let lastIndex: UInt64
    /// The SHA-256 of the piece before; zero for the first piece after a backup.
    package let previous: Digest
    /// The SHA-256 of the piece.
    package let digest: Digest

    package init(lastIndex: UInt64, previous: Digest, digest: Digest) {
        (self.lastIndex, self.previous, self.digest) = (lastIndex, previous, digest)
    }

    /// nil for the name of any other file.
    package init?(_ name: String) {
        guard name.hasSuffix(Self.suffix) else { return nil }
        let parts = name.dropLast(Self.suffix.count).split(separator: "-").map(String.init)
        guard parts.count == 3, let index = UInt64(parts[0]),
            let previous = Hex.decode(parts[1]), previous.count == Digest.byteCount,
            let digest = Hex.decode(parts[2]), digest.count == Digest.byteCount
        else { return nil }
        self.init(lastIndex: index, previous: Digest(previous), digest: Digest(digest))
        guard description == name else { return nil }
    }

    package var description: String {
        "\(Self.prefix(lastIndex))-\(previous)-\(digest)\(Self.suffix)"
    }

    /// The beginning of the names of pieces that end with this entry. Names sort in log order.
    package static func prefix(_ lastIndex: UInt64) -> String {
        let digits = String(lastIndex)
        return String(repeating: "0", count: indexDigits - digits.count) + digits
    }

    package static func < (left: PieceName, right: PieceName) -> Bool {
        left.lastIndex == right.lastIndex
            ? left.description < right.description : left.lastIndex < right.lastIndex
    }

    /// The chain from the backup that reaches furthest, in log order. Branches that a second writer
    /// left are ignored. `isWhole` is false if another piece lies beyond its end, so that one is missing.
    package static func chain(among names: [PieceName]) -> (pieces: [PieceName], isWhole: Bool) {
        let sorted = names.sorted()
        var before: [Digest: PieceName] = [:]
        var last: PieceName?
        for name in sorted where name.digest != .zero && before[name.digest] == nil {
            guard name.previous == .zero || before[name.previous] != nil else { continue }
            (before[name.digest], last) = (name, name)
        }
        let pieces = last.map { Array(sequence(first: $0) { before[$0.previous] }) } ?? []
        return (pieces.reversed(), last?.lastIndex == sorted.last?.lastIndex)
    }
}
