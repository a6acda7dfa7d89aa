private import Glibc

/// Converts text to UTF-8, piece by piece. Text in UTF-8 passes unchanged, so whoever needs valid
/// text checks the result with `UTF8Validation`, whatever the encoding was.
///
/// Copies of a decoder share iconv's state, so only one of them may be used further.
package struct TextDecoder {
    /// Stands for a code unit that begins no character. No UTF-8 has this byte.
    private static let invalidByte: UInt8 = 0xFF

    private let unitBytes: Int
    /// nil for UTF-8.
    private var converter: Converter?
    /// The beginning of a character whose rest is still to come.
    private var rest: [UInt8] = []

    /// nil if iconv does not know the encoding. Its tables are files of the C library (`gconv`).
    package init?(_ encoding: TextEncoding) {
        unitBytes = encoding.unitBytes
        guard encoding != .utf8 else { return }
        guard let opened = Converter(from: encoding.name) else { return nil }
        converter = opened
    }

    /// A whole text in the encoding that its byte order mark names, or else in UTF-8. The result has
    /// no mark. nil if iconv lacks the encoding.
    package static func decodeByMark(_ bytes: [UInt8]) -> [UInt8]? {
        let mark = ByteOrderMark(bytes.span, in: bytes.indices)
        var decoder = TextDecoder(mark?.encoding ?? .utf8)
        return decoder?.decode(whole: Array(bytes.dropFirst(mark?.byteCount ?? 0)))
    }

    /// A request's body in the charset that it declares. nil if iconv does not know that name, or the
    /// body ends within a character.
    package static func decode(_ body: [UInt8], charset: String) -> [UInt8]? {
        guard var decoder = TextDecoder(TextEncoding(name: charset)) else { return nil }
        var text: [UInt8] = []
        decoder.decode(body, isAtEnd: false, to: &text)
        guard decoder.rest.isEmpty else { return nil }
        decoder.decode([], isAtEnd: true, to: &text)
        return text
    }

    /// Converts a whole text. The decoder is then ready for another.
    package mutating func decode(whole bytes: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        decode(bytes, isAtEnd: true, to: &text)
        return text
    }

    /// Appends the characters that `bytes` complete. `isAtEnd`: nothing follows them.
    package mutating func decode(_ bytes: [UInt8], isAtEnd: Bool, to text: inout [UInt8]) {
        guard let converter else { return text.append(contentsOf: bytes) }
        var input = rest + bytes
        var offset = 0
        while offset < input.count {
            let code = converter.convert(&input, from: &offset, to: &text)
            if code == EINVAL { break }
            guard code != 0, code != E2BIG else { continue }
            text.append(Self.invalidByte)
            offset += unitBytes
        }
        rest = Array(input.dropFirst(offset))
        guard isAtEnd else { return }
        converter.finish(to: &text)
        if !rest.isEmpty { text.append(Self.invalidByte) }
        rest = []
    }
}

/// Owns a conversion descriptor of iconv(3).
@safe private final class Converter {
    private let descriptor: iconv_t
    private var buffer: [UInt8] = .init(repeating: 0, count: 64 * 1_024)

    init?(from name: String) {
        // An empty name would mean the locale's encoding, and a slash would begin options.
        guard !name.isEmpty, !name.contains("/"), let opened = unsafe iconv_open("UTF-8", name),
            Int(bitPattern: opened) != -1
        else { return nil }
        unsafe descriptor = opened
    }

    deinit { unsafe iconv_close(descriptor) }

    /// Converts until the buffer is full, and advances `offset`. Returns 0 if all input was taken,
    /// and otherwise E2BIG (call again), EILSEQ (no character) or EINVAL (the input ends within one).
    func convert(_ input: inout [UInt8], from offset: inout Int, to text: inout [UInt8]) -> Int32 {
        unsafe input.withUnsafeMutableBytes { bytes in
            var next = unsafe bytes.baseAddress?.assumingMemoryBound(to: CChar.self)
                .advanced(by: offset)
            var left = bytes.count - offset
            defer { offset = bytes.count - left }
            return unsafe call(&next, &left, to: &text)
        }
    }

    /// Appends a letter that was held back in case an accent follows, and resets the state.
    func finish(to text: inout [UInt8]) { _ = unsafe call(nil, nil, to: &text) }

    private func call(
        _ input: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?,
        _ inputLeft: UnsafeMutablePointer<Int>?, to text: inout [UInt8]
    ) -> Int32 {
        var room = buffer.count
        let code: Int32 = unsafe buffer.withUnsafeMutableBytes { bytes in
            var next = unsafe bytes.baseAddress?.assumingMemoryBound(to: CChar.self)
            return unsafe iconv(descriptor, input, inputLeft, &next, &room) == -1 ? errno : 0
        }
        text.append(contentsOf: buffer.dropLast(room))
        return code
    }
}
