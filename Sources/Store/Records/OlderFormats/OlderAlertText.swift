import Bytes
import JSON

/// A text as alerts look for it in logs with rules 1 and 2: the case of ASCII letters does not count.
struct OlderAlertText: Equatable, Sendable {
    private let folded: [UInt8]

    init(_ text: String) { folded = text.utf8.map(TextFolding.lowercase) }

    func equals(_ range: Range<Int>, _ bytes: Span<UInt8>) -> Bool {
        range.count == folded.count && isFound(in: range, bytes)
    }

    /// In JSON it is looked for as that stands, and in each string without its escapes.
    func isContained(in range: Range<Int>, _ bytes: Span<UInt8>, isJSON: Bool) -> Bool {
        if isFound(in: range, bytes) { return true }
        guard isJSON, range.contains(where: { bytes[$0] == UInt8(ascii: "\\") }) else {
            return false
        }
        let notes = bytes.copy(range)
        var document = JSONDocument()
        do { try document.parse(notes.span) } catch { return false }
        for node in document.nodes.indices where document[node].hasEscapes {
            guard document.kind(node) == .string else { continue }
            var text: [UInt8] = []
            document.appendUnescaped(node, from: notes.span, to: &text)
            if isFound(in: 0..<text.count, text.span) { return true }
        }
        return false
    }

    private func isFound(in range: Range<Int>, _ bytes: Span<UInt8>) -> Bool {
        guard let first = folded.first, range.count >= folded.count else { return folded.isEmpty }
        for start in range.lowerBound...(range.upperBound - folded.count) {
            guard TextFolding.lowercase(bytes[start]) == first else { continue }
            var offset = 1
            while offset < folded.count,
                TextFolding.lowercase(bytes[start + offset]) == folded[offset]
            {
                offset += 1
            }
            if offset == folded.count { return true }
        }
        return false
    }
}
