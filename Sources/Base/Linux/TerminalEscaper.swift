internal import Bytes

/// Rewrites output so that a terminal shows it and obeys nothing in it.
///
/// - A control character becomes its JSON escape, such as `\u009b`, so JSON keeps its value.
/// - Tabs, line feeds and CR LF stay: they lay out the output, and cannot overwrite any of it.
/// - A byte that is not UTF-8 becomes U+FFFD.
/// - The result does not depend on how the output is cut into pieces.
package struct TerminalEscaper: Sendable {
    /// The end of the last piece, if the next one decides its meaning: a CR, or up to three bytes of
    /// a character. It is never shown if no piece follows.
    private var pending: [UInt8] = []

    package init() {}

    /// The JSON escape of a C0, C1 or bidi control, DEL, or a line or paragraph separator; else nil.
    package static func escapeSequence(for scalar: Unicode.Scalar) -> String? {
        switch scalar.value {
        case 0x00...0x1F, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069:
            "\\u" + Hex.encode([UInt8(scalar.value >> 8), UInt8(scalar.value & 0xFF)])
        default: nil
        }
    }

    /// The bytes to write in place of the next piece of output.
    package mutating func escape(_ piece: ArraySlice<UInt8>) -> [UInt8] {
        var bytes: [UInt8] = pending
        bytes.append(contentsOf: piece)
        var output: [UInt8] = []
        output.reserveCapacity(bytes.count)
        var offset: Int = 0
        while offset < bytes.count,
            let length: Int = Self.appendCharacter(of: bytes, at: offset, to: &output)
        {
            offset += length
        }
        pending = Array(bytes[offset...])
        return output
    }

    /// Returns the number of bytes consumed, or nil if the bytes that follow are needed first.
    private static func appendCharacter(
        of bytes: [UInt8], at offset: Int, to output: inout [UInt8]
    ) -> Int? {
        let byte: UInt8 = bytes[offset]
        if byte == 0x0D, offset + 1 == bytes.count { return nil }
        let isLayout: Bool =
            byte == 0x09 || byte == 0x0A || (byte == 0x0D && bytes[offset + 1] == 0x0A)
        if isLayout || (byte >= 0x20 && byte < 0x7F) {
            output.append(byte)
            return 1
        }
        guard
            let length: Int = UTF8Validation.sequenceLength(
                bytes.span, at: offset, end: bytes.count)
        else {
            let mayBeCut: Bool =
                byte >= 0xC2 && bytes.count - offset < 4
                && bytes[(offset + 1)...].allSatisfy { $0 & 0xC0 == 0x80 }
            if mayBeCut { return nil }
            output.append(contentsOf: "\u{FFFD}".utf8)
            return 1
        }
        let character: ArraySlice<UInt8> = bytes[offset..<(offset + length)]
        if let scalar: Unicode.Scalar = String(decoding: character, as: UTF8.self).unicodeScalars
            .first,
            let sequence: String = escapeSequence(for: scalar)
        {
            output.append(contentsOf: sequence.utf8)
        } else {
            output.append(contentsOf: character)
        }
        return length
    }
}
