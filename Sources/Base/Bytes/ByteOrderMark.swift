/// The mark that programs, those of Windows most of all, put in front of text: U+FEFF as the text's
/// encoding writes it (Unicode 15 section 23.8).
package enum ByteOrderMark: Sendable {
    case utf8
    case utf16LittleEndian
    case utf16BigEndian
    case utf32LittleEndian
    case utf32BigEndian

    /// The mark that the text in `range` begins with; nil for none.
    package init?(_ bytes: Span<UInt8>, in range: Range<Int>) {
        guard range.count >= 2 else { return nil }
        let start = range.lowerBound
        let next = range.count >= 4 ? bytes.littleEndian(UInt16.self, at: start + 2) : nil
        switch (bytes[start], bytes[start + 1]) {
        case (0xFF, 0xFE): self = next == 0 ? .utf32LittleEndian : .utf16LittleEndian
        case (0xFE, 0xFF): self = .utf16BigEndian
        case (0, 0) where next == 0xFFFE: self = .utf32BigEndian
        case (0xEF, 0xBB) where range.count > 2 && bytes[start + 2] == 0xBF: self = .utf8
        default: return nil
        }
    }

    package var byteCount: Int { self == .utf8 ? 3 : encoding.unitBytes }

    package var encoding: TextEncoding {
        switch self {
        case .utf8: .utf8
        case .utf16LittleEndian: .utf16LittleEndian
        case .utf16BigEndian: .utf16BigEndian
        case .utf32LittleEndian: .utf32LittleEndian
        case .utf32BigEndian: .utf32BigEndian
        }
    }
}
