// `String` compares and splits by characters: two spellings of an accent are equal, and a separator
// disappears into a combining mark that follows it. Ids and users' values need these instead.

extension StringProtocol {
    /// Whether both have the same UTF-8 bytes.
    package func hasSameBytes(as other: some StringProtocol) -> Bool {
        utf8.elementsEqual(other.utf8)
    }

    /// Like `split(separator:)`, but finds the ASCII character whatever follows it.
    package func split(
        ascii separator: Unicode.Scalar, maxSplits: Int = .max,
        omittingEmptySubsequences: Bool = true
    ) -> [String] {
        Array(utf8).split(
            separator: UInt8(ascii: separator), maxSplits: maxSplits,
            omittingEmptySubsequences: omittingEmptySubsequences
        ).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension [String] {
    /// Whether both have the same texts, byte for byte.
    package func hasSameBytes(as other: [String]) -> Bool {
        elementsEqual(other) { $0.hasSameBytes(as: $1) }
    }
}
