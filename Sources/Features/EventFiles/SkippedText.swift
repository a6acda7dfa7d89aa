// Invariant: the result does not depend on how the text is cut into pieces, and no text is kept.

/// Finds the end of JSON text that cannot be read as an event, so that reading continues after it.
///
/// An object ends at its closing brace. If quotes or braces are missing, it ends where the next
/// event evidently begins: at a line that starts an object and is indented no deeper, or at an
/// object in a position where JSON allows no value. Other text ends with its line at the latest.
struct SkippedText {
    enum Kind { case object, comment, other }

    private enum Step { case next, wait, endBefore, endAfter }
    /// The kind of text seen so far on the current line.
    private enum LinePrefix { case indentation, punctuation, content }

    /// How far to look for the first member's name after an opening brace.
    private static let lookaheadBytes = 256
    /// Every event has this name once.
    private static let marker = Array("unique_id".utf8)

    let kind: Kind
    /// The indentation of the line where the skipped text begins.
    private let indentation: Int
    /// Whether a comma can separate it from an event on the same line.
    private let isInList: Bool

    private var braces = 0
    /// One bit for each open container, the innermost lowest: 1 for an array.
    private var containers: UInt64 = 0
    private var isString = false
    private var isEscaped = false
    /// The last byte that is not white space; 0 at first.
    private var previous: UInt8 = 0
    private var linePrefix = LinePrefix.content
    private var lineIndentation = 0
    /// Its members are not indented, so indentation does not show where it ends.
    private var isFlat = false
    private var markerBytes = 0
    private var markerCount = 0

    init(_ kind: Kind, indentation: Int, isInList: Bool) {
        self.kind = kind
        self.indentation = indentation
        self.isInList = isInList
    }

    var mayHoldSeveralEvents: Bool { markerCount > 1 }

    /// Advances `offset`. True if the text ends there, false if more bytes are needed.
    mutating func scan(_ bytes: Span<UInt8>, from offset: inout Int, isAtEnd: Bool) -> Bool {
        while offset < bytes.count {
            switch step(bytes, offset, isAtEnd) {
            case .next: offset += 1
            case .wait: return false
            case .endBefore: return true
            case .endAfter:
                offset += 1
                return true
            }
        }
        return false
    }

    private mutating func step(_ bytes: Span<UInt8>, _ offset: Int, _ isAtEnd: Bool) -> Step {
        let byte = bytes[offset]
        if byte == 0x0A || byte == 0x0D { return endLine(bytes, offset, isAtEnd) }
        if kind == .comment { return .next }
        if byte == UInt8(ascii: "{"), previous != 0 {
            guard let isNext = beginsEvent(bytes, offset, isAtEnd) else { return .wait }
            if isNext { return .endBefore }
        }
        if linePrefix != .content { readLinePrefix(byte) }
        countMarker(byte)
        if byte > 0x20 { previous = byte }
        guard isString else { return readStructure(byte) }
        isString = isEscaped || byte != UInt8(ascii: "\"")
        isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        return .next
    }

    private mutating func endLine(_ bytes: Span<UInt8>, _ offset: Int, _ isAtEnd: Bool) -> Step {
        guard kind == .object else {
            guard bytes[offset] == 0x0D else { return .endAfter }
            guard offset + 1 < bytes.count else { return isAtEnd ? .endAfter : .wait }
            return bytes[offset + 1] == 0x0A ? .next : .endAfter
        }
        // Strings end with their line. Brackets are unreliable after that, so indentation decides.
        if isString { (previous, isFlat) = (UInt8(ascii: "\""), false) }
        (isString, isEscaped) = (false, false)
        (linePrefix, lineIndentation) = (.indentation, 0)
        return .next
    }

    private mutating func readLinePrefix(_ byte: UInt8) {
        switch byte {
        case 0x20, 0x09: if linePrefix == .indentation { lineIndentation += 1 }
        case UInt8(ascii: ","), UInt8(ascii: "}"), 0x1E: linePrefix = .punctuation
        default:
            let isFirstMember = braces == 1 && previous == UInt8(ascii: "{")
            if isFirstMember, lineIndentation <= indentation { isFlat = true }
            linePrefix = .content
        }
    }

    private mutating func countMarker(_ byte: UInt8) {
        markerBytes = byte == Self.marker[markerBytes] ? markerBytes + 1 : 0
        if markerBytes == Self.marker.count { (markerBytes, markerCount) = (0, markerCount + 1) }
    }

    private mutating func readStructure(_ byte: UInt8) -> Step {
        switch byte {
        case UInt8(ascii: "\""): isString = true
        case UInt8(ascii: "["): containers = containers << 1 | 1
        case UInt8(ascii: "]"):
            if containers != 0 {
                // It also closes the objects that were left open in the array.
                braces = max(braces - containers.trailingZeroBitCount, kind == .object ? 1 : 0)
                containers >>= containers.trailingZeroBitCount + 1
            } else if kind == .other, isInList, braces == 0 {
                return .endBefore
            }
        case UInt8(ascii: "{"):
            braces += 1
            containers <<= 1
        case UInt8(ascii: "}"):
            // It also closes the arrays that were left open in the object.
            containers >>= (~containers).trailingZeroBitCount + 1
            braces = max(braces - 1, 0)
            if braces == 0, kind == .object { return .endAfter }
        default: break
        }
        return .next
    }

    /// Whether the opening brace at `offset` begins the next event; nil if more bytes are needed.
    private func beginsEvent(_ bytes: Span<UInt8>, _ offset: Int, _ isAtEnd: Bool) -> Bool? {
        let followsComma = previous == UInt8(ascii: ",")
        let isElement = containers & 1 == 1 && (followsComma || previous == UInt8(ascii: "["))
        let isValue = !isString && (isElement || previous == UInt8(ascii: ":"))
        if linePrefix != .content, lineIndentation <= indentation { return !(isFlat && isValue) }
        if isValue { return false }
        // After a lost quote, the rest of the line seems to be a string.
        let isSeparated = previous == UInt8(ascii: "}") || followsComma && isInList
        guard isSeparated || kind == .object && !isString else { return false }
        return Self.hasMemberName(bytes, after: offset) ?? (isAtEnd ? false : nil)
    }

    /// Whether `"name":` follows, which no well-formed string contains; nil if the bytes end first.
    private static func hasMemberName(_ bytes: Span<UInt8>, after brace: Int) -> Bool? {
        var quotes = 0
        for offset in (brace + 1)..<(brace + lookaheadBytes) {
            guard offset < bytes.count else { return nil }
            let byte = bytes[offset]
            if byte == UInt8(ascii: "\""), quotes < 2 {
                quotes += 1
            } else if quotes == 1 {
                if byte < 0x20 || ",:{}[]".utf8.contains(byte) { return false }
            } else if byte > 0x20 {
                return quotes == 2 && byte == UInt8(ascii: ":")
            }
        }
        return false
    }
}
