/// The mark that programs, those of Windows most of all, put in front of text: U+FEFF as the text's
/// encoding writes it (Unicode 15 section 23.8).
package enum ByteOrderMark: Sendable {
    case utf8
    case utf16LittleEndian
    case utf16BigEndian

    /// The mark that the text in `range` begins with; nil for none.
    package init?(_ bytes: Span<UInt8>, in range: Range<Int>) {
        guard range.count >= 2 else { return nil }
        switch (bytes[range.lowerBound], bytes[range.lowerBound + 1]) {
        case (0xFF, 0xFE): self = .utf16LittleEndian
        case (0xFE, 0xFF): self = .utf16BigEndian
        case (0xEF, 0xBB) where range.count > 2 && bytes[range.lowerBound + 2] == 0xBF: self = .utf8
        default: return nil
        }
    }

    package var byteCount: Int { self == .utf8 ? 3 : 2 }
}
