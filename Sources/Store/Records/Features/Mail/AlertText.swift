import Bytes

/// A text that a rule looks for, as people read it. Logs with older rules go by `OlderAlertText`.
package struct AlertText: Equatable, Sendable {
    package let text: String
    private let sought: SoughtText
    private let older: OlderAlertText

    init(_ text: String) {
        self.text = text
        sought = SoughtText(Array(text.utf8))
        older = OlderAlertText(text)
    }

    func isContained(
        in field: AlertField, _ range: Range<Int>, _ bytes: Span<UInt8>, by rules: LogRules
    ) -> Bool {
        guard rules >= .v3 else {
            return older.isContained(in: range, bytes, isJSON: field == .notes)
        }
        return field == .notes
            ? sought.isFound(inJSON: range, of: bytes) : sought.isFound(in: range, of: bytes)
    }

    func equals(_ range: Range<Int>, _ bytes: Span<UInt8>, by rules: LogRules) -> Bool {
        rules >= .v3 ? sought.equals(range, of: bytes) : older.equals(range, bytes)
    }
}
