import Bytes

/// The apostrophes that an export puts where a spreadsheet might begin a formula: the inverse of the
/// gateway's `FormulaSigns`.
///
/// A text that already had an apostrophe there looks the same. `ExportRows` notices that by the count
/// in the closing row.
enum FormulaGuard {
    private enum Position { case start, afterSeparator, inside }

    private static let apostrophe: UInt8 = .init(ascii: "'")

    /// The text without them; nil if it has none.
    static func removed(from text: ArraySlice<UInt8>) -> [UInt8]? {
        guard text.contains(apostrophe) else { return nil }
        let scalars: [Unicode.Scalar] = Array(String(decoding: text, as: UTF8.self).unicodeScalars)
        var original = String.UnicodeScalarView()
        var position: Position = .start
        var isChanged: Bool = false
        for (index, scalar) in scalars.enumerated() {
            if scalar == "'", position != .inside, index + 1 < scalars.count {
                let next: Unicode.Scalar = scalars[index + 1]
                if isSign(next) || index == 0 && next.value < 0x20 {
                    (isChanged, position) = (true, .inside)
                    continue
                }
            }
            original.append(scalar)
            switch scalar {
            case ";", "\t", "\n", "\r": position = .afterSeparator
            case "\"" where position == .afterSeparator: break
            default: if !scalar.properties.isWhitespace { position = .inside }
            }
        }
        return isChanged ? Array(String(original).utf8) : nil
    }

    /// Also in full width.
    private static func isSign(_ scalar: Unicode.Scalar) -> Bool {
        "=+-@＝＋－＠".unicodeScalars.contains(scalar)
    }
}
