package import Records

/// A set of sequences: a bitmap whose empty pages take no memory.
package struct SequenceBits: Equatable, Sendable {
    private static let wordsPerPage: UInt64 = 64
    private static let sequencesPerPage: UInt64 = 64 * wordsPerPage

    /// The non-empty pages, keyed by page number. Bit `i` of word `w` stands for sequence 64 `w` +
    /// `i` of the page.
    private var pages: [UInt64: [UInt64]] = [:]

    package init() {}

    package var isEmpty: Bool { pages.isEmpty }
    package var count: Int { pages.values.joined().reduce(0) { $0 + $1.nonzeroBitCount } }
    package var memoryByteCount: Int { pages.count * Int(Self.sequencesPerPage) / 8 }

    package subscript(sequence: Sequence) -> Bool {
        word(sequence.value / 64) >> (sequence.value % 64) & 1 == 1
    }

    package mutating func insert(_ sequence: Sequence) {
        let page: UInt64 = sequence.value / Self.sequencesPerPage
        let word = Int(sequence.value / 64 % Self.wordsPerPage)
        pages[page, default: Self.emptyPage][word] |= 1 << (sequence.value % 64)
    }

    /// A dense bitmap with all elements in `range`, and perhaps a few around it.
    package func bitmap(of range: Range<Sequence>) -> (first: Sequence, words: [UInt64]) {
        let numbers: [UInt64] = pageNumbers(in: range)
        guard let first = numbers.first, let last = numbers.last else { return (.zero, []) }
        let words: [UInt64] = (first...last).flatMap { pages[$0] ?? Self.emptyPage }
        return (Sequence(first * Self.sequencesPerPage), words)
    }

    /// The elements within `range`, in ascending order.
    package func elements(in range: Range<Sequence>) -> [Sequence] {
        var elements: [Sequence] = []
        for page in pageNumbers(in: range) {
            for number in (page * Self.wordsPerPage)..<((page + 1) * Self.wordsPerPage) {
                var bits: UInt64 = word(number)
                while bits != 0 {
                    let found = Sequence(number * 64 + UInt64(bits.trailingZeroBitCount))
                    if range.contains(found) { elements.append(found) }
                    bits &= bits - 1
                }
            }
        }
        return elements
    }

    private static var emptyPage: [UInt64] { [UInt64](repeating: 0, count: Int(wordsPerPage)) }

    private func word(_ number: UInt64) -> UInt64 {
        pages[number / Self.wordsPerPage]?[Int(number % Self.wordsPerPage)] ?? 0
    }

    private func pageNumbers(in range: Range<Sequence>) -> [UInt64] {
        guard !range.isEmpty else { return [] }
        let first: UInt64 = range.lowerBound.value / Self.sequencesPerPage
        let last: UInt64 = (range.upperBound.value - 1) / Self.sequencesPerPage
        return pages.keys.filter { first <= $0 && $0 <= last }.sorted()
    }
}
