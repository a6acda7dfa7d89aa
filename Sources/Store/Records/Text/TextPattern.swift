/// A whole text with wildcards, compared as `TextFolding` reads both sides.
///
/// Matching reads the value once and never goes back. Each part is found at its first possible place,
/// which leaves the most room for the others (Knuth, Morris and Pratt 1977 within a part).
package struct TextPattern: Equatable, Sendable {
    /// The texts between the wildcards, as they were written. One part means no wildcard.
    package let parts: [[UInt8]]
    /// The characters of all parts, and `SoughtText.borders` of each part at the same offsets.
    private let characters: [UInt32]
    private let borders: [Int]
    /// Where each part that is not empty ends in `characters`.
    private let ends: [Int]
    private let isOpenAtStart: Bool
    private let isOpenAtEnd: Bool

    /// The part that is being looked for, and how many of its characters were just read.
    private struct Progress {
        var part: Int = 0
        var start: Int = 0
        var matched: Int = 0
        var result: Bool?
    }

    /// `parts` must not be empty.
    package init(parts: [[UInt8]]) {
        precondition(!parts.isEmpty, "a pattern without parts")
        var characters: [UInt32] = []
        var borders: [Int] = []
        var ends: [Int] = []
        for part in parts where !part.isEmpty {
            let folded: [UInt32] = TextFolding.characters(of: part)
            characters += folded
            borders += SoughtText.borders(of: folded)
            ends.append(characters.count)
        }
        self.parts = parts
        self.characters = characters
        self.borders = borders
        self.ends = ends
        isOpenAtStart = parts.count > 1 && parts[0].isEmpty
        isOpenAtEnd = parts.count > 1 && parts[parts.count - 1].isEmpty
    }

    package var hasWildcard: Bool { parts.count > 1 }

    /// Whether it is nothing but wildcards.
    var matchesEverything: Bool { ends.isEmpty && isOpenAtStart }

    package func matches(_ value: Span<UInt8>) -> Bool {
        matches(0..<value.count, of: value, hasEscapes: false)
    }

    /// `hasEscapes`: the range is the content of a JSON string.
    func matches(_ range: Range<Int>, of bytes: Span<UInt8>, hasEscapes: Bool) -> Bool {
        guard !ends.isEmpty else { return isOpenAtStart || range.isEmpty }
        var progress = Progress()
        var offset: Int = range.lowerBound
        while offset < range.upperBound {
            if TextFolding.isPlain(bytes[offset], hasEscapes: hasEscapes) {
                step(UInt32(TextFolding.lowercase(bytes[offset])), &progress)
                offset += 1
            } else {
                _ = TextFolding.read(
                    bytes, from: &offset, end: range.upperBound, hasEscapes: hasEscapes
                ) { character in
                    step(character, &progress)
                    return progress.result == nil
                }
            }
            if let result = progress.result { return result }
        }
        return progress.start + progress.matched == characters.count
    }

    @inline(__always)
    private func step(_ character: UInt32, _ progress: inout Progress) {
        if progress.start + progress.matched == ends[progress.part] {
            finishPart(before: character, &progress)
            guard progress.result == nil else { return }
        }
        while characters[progress.start + progress.matched] != character {
            guard progress.part > 0 || isOpenAtStart else { return progress.result = false }
            guard progress.matched > 0 else { return }
            progress.matched = borders[progress.start + progress.matched - 1]
        }
        progress.matched += 1
    }

    /// A part cannot end in front of an accent, nor the last one before the end of the value.
    private func finishPart(before character: UInt32, _ progress: inout Progress) {
        let isLast: Bool = progress.part == ends.count - 1
        if isLast && !isOpenAtEnd || LetterFolding.table.belongsToLast(character) {
            guard progress.part > 0 || isOpenAtStart else { return progress.result = false }
            progress.matched = borders[progress.start + progress.matched - 1]
        } else if isLast {
            progress.result = true
        } else {
            progress = Progress(part: progress.part + 1, start: ends[progress.part])
        }
    }
}
