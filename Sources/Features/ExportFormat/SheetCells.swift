import Bytes

/// Writes cells as Excel and LibreOffice open them without harm (RFC 4180): texts in quotes, numbers and
/// times without.
struct SheetCells {
    /// UTF-16 code units in a cell of a CSV export; Excel accepts 32,767. A longer text is cut.
    static let characterLimit = 32_000

    /// Whether signs inside a text get an apostrophe too (`FormulaSigns.innerOffsets`).
    private let guardsInnerSigns: Bool
    /// Texts that are not as they were sent.
    private(set) var changedCount: UInt64 = 0
    /// The number of changed cells that were truncated.
    private(set) var cutCount: UInt64 = 0

    init(guardsInnerSigns: Bool) { self.guardsInnerSigns = guardsInnerSigns }

    /// Appends a text that needs no change, as most do. False for one that may: nothing is appended then.
    static func appendUnchanged(_ text: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard text.count <= characterLimit, !FormulaSigns.mayHideSign(atStartOf: text) else {
            return false
        }
        let start: Int = output.count
        output.append(addingCapacity: 2 * text.count + 2) { added in
            unsafe added.withUnsafeMutableBufferPointer { buffer, count in
                guard let cell = buffer.baseAddress else { return }
                count = unsafe quote(text, into: cell)
            }
        }
        return output.count > start
    }

    /// Writes the text in quotes and returns that length; 0 if it has a semicolon or control character.
    private static func quote(_ text: Span<UInt8>, into cell: UnsafeMutablePointer<UInt8>) -> Int {
        let (quote, semicolon) = (UInt8(ascii: "\""), UInt8(ascii: ";"))
        var end = text.count + 1
        if unsafe !text.copyPlain(to: cell + 1, without: semicolon) {
            end = 1
            for offset in text.indices {
                let byte = text[offset]
                guard byte >= 0x20, byte != semicolon else { return 0 }
                // The next byte overwrites the second copy, unless this is a quote.
                unsafe (cell + end).update(repeating: byte, count: 2)
                end &+= byte == quote ? 2 : 1
            }
        }
        unsafe cell[0] = quote
        unsafe cell[end] = quote
        return end + 1
    }

    /// Appends a text. True when it was cut.
    @discardableResult
    mutating func append(
        text original: [UInt8], isJSON: Bool = false, to output: inout [UInt8]
    ) -> Bool {
        // Before the cut, so that the apostrophes count towards the limit.
        let guarded: [UInt8]? = guardsInnerSigns ? Self.guarded(original, isJSON: isJSON) : nil
        let text: [UInt8] = guarded ?? original
        let end = Self.end(of: text)
        output.append(UInt8(ascii: "\""))
        var isChanged: Bool = guarded != nil || end < text.count
        if end < text.count { cutCount += 1 }
        if FormulaSigns.beginsFormula(text) {
            output.append(UInt8(ascii: "'"))
            isChanged = true
        }
        var offset = 0
        while offset < end {
            var next = offset
            while next < end, Self.isPlain(text[next]) { next += 1 }
            output.append(text.span.extracting(offset..<next))
            guard next < end else { break }
            offset = next + 1
            switch text[next] {
            case UInt8(ascii: "\""):
                output.append(UInt8(ascii: "\""))
                output.append(UInt8(ascii: "\""))
            case 0x0D:
                // One kind of line break is the same in all of them.
                isChanged = true
                output.append(0x0A)
                if offset < end, text[offset] == 0x0A { offset += 1 }
            default:
                isChanged = true
                output.append(UInt8(ascii: " "))
            }
        }
        output.append(UInt8(ascii: "\""))
        if isChanged { changedCount += 1 }
        return end < text.count
    }

    /// The text with an apostrophe before each inner sign; nil if it has none.
    private static func guarded(_ original: [UInt8], isJSON: Bool) -> [UInt8]? {
        var offsets: [Int] = FormulaSigns.innerOffsets(in: original)
        guard !offsets.isEmpty else { return nil }
        var text: [UInt8] = original
        if isJSON {
            // Tabs in JSON only indent it, and an apostrophe before a number would break it.
            text = original.map { $0 == 0x09 ? 0x20 : $0 }
            offsets = FormulaSigns.innerOffsets(in: text)
        }
        var result: [UInt8] = []
        var copied: Int = 0
        for offset in offsets {
            result.append(contentsOf: text[copied..<offset])
            result.append(UInt8(ascii: "'"))
            copied = offset
        }
        result.append(contentsOf: text[copied...])
        return result
    }

    /// Whether the byte stands in a cell as it is.
    private static func isPlain(_ byte: UInt8) -> Bool {
        byte >= 0x20 ? byte != UInt8(ascii: "\"") : byte == 0x09 || byte == 0x0A
    }

    /// Appends a time of RFC 3339 as both take it: `2026-11-24 10:12:25.410`.
    static func append(time: Span<UInt8>, to output: inout [UInt8]) {
        var count = min(time.count, 23)
        if count > 0, time[count - 1] == UInt8(ascii: "Z") { count -= 1 }
        output.append(time.extracting(0..<count))
        if count > 10 { output[output.count - count + 10] = UInt8(ascii: " ") }
    }

    /// Where a text ends that is no longer than a cell may be: in front of a character.
    private static func end(of text: [UInt8]) -> Int {
        guard text.count > characterLimit else { return text.count }
        var units = 0
        for (offset, byte) in text.enumerated() where byte & 0xC0 != 0x80 {
            units += byte >= 0xF0 ? 2 : 1
            if units > characterLimit { return offset }
        }
        return text.count
    }
}
