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

    package init(term: String, in attributes: Attributes) {
        self.init(folded: term.utf8.map(TextFolding.lowercase), in: attributes)
    }

    package init(folded: [UInt8], in attributes: Attributes) {
        self.folded = folded
        self.attributes = attributes
        text = SoughtText(folded)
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
