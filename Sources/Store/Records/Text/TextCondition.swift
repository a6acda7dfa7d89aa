import Bytes
import HTTPWire

/// A text to be found in one of some attributes, as people read them; notes without the escapes of
/// their JSON.
package struct TextCondition: Equatable, Sendable {
    package struct Attributes: OptionSet, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let uniqueID = Attributes(rawValue: 1)
        package static let scriptName = Attributes(rawValue: 2)
        package static let hostName = Attributes(rawValue: 4)
        package static let fileName = Attributes(rawValue: 8)
        package static let notes = Attributes(rawValue: 16)
        package static let updatedIn = Attributes(rawValue: 32)
        package static let all = Attributes(rawValue: 63)
    }

    /// The search text, with ASCII letters in lower case: nodes of release 0.1 compare its bytes.
    /// Never empty.
    package let folded: [UInt8]
    package let attributes: Attributes
    private let text: SoughtText

    package var wordEnds: WordEnds { text.wordEnds }
    /// The attributes and word ends, as frames have them.
    package var code: UInt8 { attributes.rawValue | wordEnds.rawValue }

    package init(term: String, in attributes: Attributes, wordEnds: WordEnds = []) {
        self.init(folded: term.utf8.map(TextFolding.lowercase), in: attributes, wordEnds: wordEnds)
    }

    package init(folded: [UInt8], in attributes: Attributes, wordEnds: WordEnds = []) {
        self.folded = folded
        self.attributes = attributes
        text = SoughtText(folded, wordEnds: wordEnds)
    }

    package init(folded: [UInt8], code: UInt8) {
        self.init(
            folded: folded, in: Attributes(rawValue: code).intersection(.all),
            wordEnds: WordEnds(rawValue: code).intersection(.both))
    }

    /// The search term of an erasure. It matches whole words, except at an end with a `*`. nil if it is
    /// blank.
    package init?(erasing term: String, in attributes: Attributes = .all) {
        var (text, ends) = (term.unicodeScalars[...], WordEnds.both)
        if text.first == "*" { (text, ends) = (text.dropFirst(), .end) }
        if text.last == "*" { (text, ends) = (text.dropLast(), ends.subtracting(.end)) }
        guard !text.allSatisfy(\.properties.isWhitespace) else { return nil }
        self.init(term: String(text), in: attributes, wordEnds: ends)
    }

    /// Whether the reason of an erasure would keep one of the texts that it erases. A text of one or two
    /// bytes counts only as a whole word.
    package static func isAny(of texts: [String], inReason reason: String) -> Bool {
        texts.contains { text in
            TextCondition(term: text, in: .all, wordEnds: text.utf8.count > 2 ? [] : .both)
                .isFound(in: Array(reason.utf8))
        }
    }

    func accepts(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        isFound(.uniqueID, bytes, record.uniqueID)
            || isFound(.scriptName, bytes, record.scriptName)
            || isFound(.hostName, bytes, record.hostName)
            || isFound(.fileName, bytes, record.fileName)
            || isFound(.updatedIn, bytes, record.updatedIn)
            || attributes.contains(.notes)
                && (record.notes.map { text.isFound(inJSON: $0, of: bytes) } ?? false)
            || record.resource == .administration && isAddress(of: record, in: bytes)
    }

    /// The client's address is the host of an administrative record.
    private func isAddress(of record: RecordView, in bytes: Span<UInt8>) -> Bool {
        guard attributes.contains(.hostName),
            let origin = RecordOrigin(at: record.range.lowerBound, in: bytes)
        else { return false }
        return isFound(in: Array(origin.address.description.utf8))
    }

    /// Whether `value` of any of the attributes but notes would be accepted.
    package func isFound(in value: [UInt8]) -> Bool {
        text.isFound(in: 0..<value.count, of: value.span)
    }

    package func isFound(inValue value: Span<UInt8>) -> Bool {
        text.isFound(in: 0..<value.count, of: value)
    }

    private func isFound(
        _ attribute: Attributes, _ bytes: Span<UInt8>, _ range: Range<Int>?
    ) -> Bool {
        guard let range, attributes.contains(attribute) else { return false }
        return text.isFound(in: range, of: bytes)
    }
}
