package import Bytes
import Crypto

/// That a run of leaves is in the log and lacks none, for who has these leaves and the log's key.
///
/// Text: the first line, `first N`, `count N`, then the hashes of the subtrees outside of the run from left to right
/// in Base64, an empty line, and a signed checkpoint.
package struct RunProof: Equatable, Sendable {
    package static let firstLine = "daybook/run-proof@v1"

    package let first: UInt64
    package let count: UInt64
    package let outside: [Digest]
    /// A signed checkpoint.
    package let note: String

    package init(first: UInt64, count: UInt64, outside: [Digest], note: String) {
        self.first = first
        self.count = count
        self.outside = outside
        self.note = note
    }

    package var text: String {
        var lines = [Self.firstLine, "first \(first)", "count \(count)"]
        lines += ProofHashes.lines(of: outside)
        return lines.joined(separator: "\n") + "\n\n" + note
    }

    /// Reads what `text` made; nil when it is something else.
    package init?(_ text: String) {
        guard let gap = text.firstRange(of: "\n\n") else { return nil }
        var lines = text[..<gap.lowerBound].split(
            separator: "\n", omittingEmptySubsequences: false)[...]
        guard lines.popFirst().map(String.init) == Self.firstLine,
            let first = Self.number("first", lines.popFirst()),
            let count = Self.number("count", lines.popFirst()), lines.count <= 128,
            !first.addingReportingOverflow(count).overflow
        else { return nil }
        guard let outside = ProofHashes.parse(lines) else { return nil }
        self.init(
            first: first, count: count, outside: outside, note: String(text[gap.upperBound...]))
    }

    private static func number(_ name: String, _ line: Substring?) -> UInt64? {
        guard let line, let number = UInt64(line.dropFirst(name.count + 1)),
            line == "\(name) \(number)"
        else { return nil }
        return number
    }

    /// The root of the tree of `size` leaves that has this run; nil where hashes are missing or left over. `next`
    /// gives the hashes of the run's leaves in their order; nil ends it. `isGiven`: whether its next hash is the
    /// root of exactly these leaves instead.
    package func root(
        size: UInt64, _ hash: inout TreeHash, next: () -> Digest?,
        isGiven: (Range<UInt64>) -> Bool = { _ in false }
    ) -> Digest? {
        guard size > 0, first + count <= size else { return nil }
        var rest = outside[...]
        let root = root(of: 0..<size, &rest, &hash, next, isGiven)
        return rest.isEmpty ? root : nil
    }

    private func root(
        of range: Range<UInt64>, _ rest: inout ArraySlice<Digest>, _ hash: inout TreeHash,
        _ next: () -> Digest?, _ isGiven: (Range<UInt64>) -> Bool
    ) -> Digest? {
        if range.isOutside(first..<(first + count)) { return rest.popFirst() }
        if range.upperBound - range.lowerBound == 1 || isGiven(range) { return next() }
        let split = range.split
        guard let left = root(of: range.lowerBound..<split, &rest, &hash, next, isGiven),
            let right = root(of: split..<range.upperBound, &rest, &hash, next, isGiven)
        else { return nil }
        return hash.parent(left, right)
    }
}

extension Range<UInt64> {
    /// Whether no leaf of this subtree is in the run.
    func isOutside(_ run: Self) -> Bool {
        upperBound <= run.lowerBound || lowerBound >= run.upperBound
    }

    /// Where the right child of this subtree, which has more than one leaf, begins.
    var split: UInt64 {
        lowerBound + 1 << (63 - UInt64((upperBound - lowerBound - 1).leadingZeroBitCount))
    }
}
