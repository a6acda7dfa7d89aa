/// Checks JSON text (RFC 8259), and finds the elements or members of its outermost value.
/// Foundation's decoder cannot do this job, because it rounds long numbers.
struct JSONScanner {
    /// Where an element or member is. The name includes its quotes, and is empty for an element.
    struct Child {
        let name: Range<Int>
        let value: Range<Int>
    }

    /// Deeper text is refused, to protect the stack. The server takes 64 levels.
    private static let depthLimit: Int = 128

    private let bytes: [UInt8]
    private var offset: Int = 0
    private var children: [Child] = []

    /// The value's place without the white space around it, and its children; nil if `bytes` is
    /// not one JSON value.
    static func scan(_ bytes: [UInt8]) -> (value: Range<Int>, children: [Child])? {
        var scanner = JSONScanner(bytes: bytes)
        guard let value = scanner.value(depth: 0), scanner.offset == bytes.count else { return nil }
        return (value, scanner.children)
    }

    /// The children of the value that begins at `offset` in valid JSON.
    static func children(at offset: Int, in bytes: [UInt8]) -> [Child] {
        var scanner = JSONScanner(bytes: bytes)
        scanner.offset = offset
        _ = scanner.value(depth: 0)
        return scanner.children
    }

    private var next: Unicode.Scalar { Unicode.Scalar(offset < bytes.count ? bytes[offset] : 0) }

    private mutating func value(depth: Int) -> Range<Int>? {
        skipSpace()
        let start = offset
        let isValid =
            switch next {
            case "{": container(closing: "}", depth: depth)
            case "[": container(closing: "]", depth: depth)
            case "\"": string()
            case "t": word("true")
            case "f": word("false")
            case "n": word("null")
            default: number()
            }
        defer { skipSpace() }
        return isValid ? start..<offset : nil
    }

    private mutating func container(closing: Unicode.Scalar, depth: Int) -> Bool {
        guard depth < Self.depthLimit else { return false }
        offset += 1
        skipSpace()
        if take(closing) { return true }
        repeat {
            var name = 0..<0
            if closing == "}" {
                skipSpace()
                guard next == "\"", let key = value(depth: depth), take(":") else { return false }
                name = key
            }
            guard let value = value(depth: depth + 1) else { return false }
            if depth == 0 { children.append(Child(name: name, value: value)) }
        } while take(",")
        return take(closing)
    }

    private mutating func string() -> Bool {
        offset += 1
        while offset < bytes.count, bytes[offset] >= 0x20 {
            offset += 1
            if bytes[offset - 1] == UInt8(ascii: "\"") { return true }
            if bytes[offset - 1] == UInt8(ascii: "\\"), !escape() { return false }
        }
        return false
    }

    private mutating func escape() -> Bool {
        guard take("u") else { return #""\/bfnrt"#.unicodeScalars.contains { take($0) } }
        return (0..<4).allSatisfy { _ in next.properties.isASCIIHexDigit && take(next) }
    }

    private mutating func number() -> Bool {
        _ = take("-")
        guard take("0") || digits(), !take(".") || digits() else { return false }
        guard take("e") || take("E") else { return true }
        _ = take("+") || take("-")
        return digits()
    }

    private mutating func digits() -> Bool {
        let start = offset
        while next >= "0", next <= "9" { offset += 1 }
        return offset > start
    }

    private mutating func word(_ word: String) -> Bool {
        word.unicodeScalars.allSatisfy { take($0) }
    }

    private mutating func skipSpace() {
        while next == " " || next == "\n" || next == "\r" || next == "\t" { offset += 1 }
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard next == character else { return false }
        offset += 1
        return true
    }
}
