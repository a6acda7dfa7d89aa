private import CIconv

/// Text of one of the system's encodings on its way to UTF-8, piece by piece.
///
/// The tables are files of the C library (`gconv`). It loads them when the conversion is made.
@safe final class Conversion {
    private static let stepBytes = 64 * 1_024

    private let conversion: iconv_t
    private var step = [UInt8](repeating: 0, count: Conversion.stepBytes)

    /// nil when the system knows no such encoding.
    init?(from name: String) {
        // A slash would begin options of the library.
        guard !name.isEmpty, !name.contains("/"),
            let opened = unsafe iconv_open("UTF-8", name),
            unsafe daybook_is_conversion(opened) != 0
        else { return nil }
        unsafe conversion = opened
    }

    deinit { unsafe iconv_close(conversion) }

    /// Appends `bytes` as UTF-8, and for each byte that begins no character `TextDecoding.noCharacter`.
    /// Returns how many were taken: fewer where they end within a character.
    func convert(_ bytes: [UInt8], to output: inout [UInt8]) -> Int {
        var offset = 0
        while offset < bytes.count {
            let (taken, made, code) = advance(bytes, offset)
            offset += taken
            output.append(contentsOf: step[..<made])
            switch code {
            case 0, E2BIG: continue
            case EINVAL: return offset
            default:
                output.append(TextDecoding.noCharacter)
                offset += 1
            }
        }
        return offset
    }

    /// A whole text, with U+FFFD for what is no character; nil if the encoding is unknown.
    static func text(_ bytes: [UInt8], from name: String) -> String? {
        guard let conversion = Conversion(from: name) else { return nil }
        var text: [UInt8] = []
        _ = conversion.convert(bytes, to: &text)
        conversion.flush(to: &text)
        return String(decoding: text, as: UTF8.self)
    }

    /// Appends what the converter still holds at the end of the text.
    func flush(to output: inout [UInt8]) {
        let made = unsafe step.withUnsafeMutableBytes { room in
            unsafe daybook_flush_conversion(
                conversion, room.baseAddress?.assumingMemoryBound(to: CChar.self), room.count)
        }
        output.append(contentsOf: step[..<made])
    }

    private func advance(
        _ bytes: [UInt8], _ offset: Int
    ) -> (taken: Int, made: Int, code: Int32) {
        unsafe bytes.withUnsafeBytes { input in
            unsafe step.withUnsafeMutableBytes { output in
                let count = input.count - offset
                var (left, room) = (count, output.count)
                let code = unsafe daybook_convert(
                    conversion,
                    input.baseAddress?.advanced(by: offset)
                        .assumingMemoryBound(to: CChar.self),
                    &left, output.baseAddress?.assumingMemoryBound(to: CChar.self), &room)
                return (count - left, output.count - room, code)
            }
        }
    }
}

/// The charset that a request declares.
package enum Charset {
    /// `bytes` as UTF-8, with an invalid byte for each that is no character. nil if the charset is
    /// unknown, or the text ends within a character.
    package static func utf8(_ bytes: [UInt8], _ name: String) -> [UInt8]? {
        var text: [UInt8] = []
        guard let conversion = Conversion(from: name),
            conversion.convert(bytes, to: &text) == bytes.count
        else { return nil }
        conversion.flush(to: &text)
        return text
    }
}
