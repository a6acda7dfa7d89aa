import Linux
import Testing

@Suite struct TerminalEscaperTests {
    private func escaped(_ pieces: [ArraySlice<UInt8>]) -> [UInt8] {
        var escaper = TerminalEscaper()
        return pieces.flatMap { escaper.escape($0) }
    }

    @Test(arguments: [
        ("\u{1B}[2J\u{7}\0\u{7F}", #"\u001b[2J\u0007\u0000\u007f"#),
        ("\u{9B}\u{202E}\u{2066}\u{61C}", #"\u009b\u202e\u2066\u061c"#),
        ("a\rb\r\r\n", "a\\u000db\\u000d\r\n"),
        ("a\tb\nü\u{200C}\u{200D}🙂\u{A0}\\", "a\tb\nü\u{200C}\u{200D}🙂\u{A0}\\"),
    ])
    func `controls are escaped, wherever the output is cut`(text: String, expected: String) {
        let bytes: [UInt8] = Array(text.utf8)
        for cut in 0...bytes.count {
            #expect(escaped([bytes[..<cut], bytes[cut...]]) == Array(expected.utf8))
        }
        #expect(escaped(bytes.map { [$0] }) == Array(expected.utf8))
    }

    @Test func `bytes that are not UTF-8 are replaced`() {
        // CSI as one byte, ESC in an overlong form, and a character that lacks its end.
        let bytes: [UInt8] = [0x9B, 0xC0, 0x9B, 0xE2, 0x80, 0x0A]
        let expected: [UInt8] = Array((String(repeating: "\u{FFFD}", count: 5) + "\n").utf8)
        for cut in 0...bytes.count { #expect(escaped([bytes[..<cut], bytes[cut...]]) == expected) }
    }

    @Test func `the escaped characters are those that Unicode calls controls or separators`() {
        let differing: [Unicode.Scalar] = (UInt32(0)...0xFFFF).compactMap { Unicode.Scalar($0) }
            .filter {
                let category: Unicode.GeneralCategory = $0.properties.generalCategory
                let isControl: Bool =
                    $0.properties.isBidiControl || category == .control
                    || category == .lineSeparator
                    || category == .paragraphSeparator
                return isControl != (TerminalEscaper.escapeSequence(for: $0) != nil)
            }
        #expect(differing.isEmpty)
    }
}
