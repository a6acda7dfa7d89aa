package import Bytes

/// An element of the XML that S3 responds with. Attributes are skipped, and a document type is
/// refused, so that no entity can expand.
package struct XMLElement: Equatable, Sendable {
    /// Bytes of a document; a longer one is a defect. A full page of a listing has about 300 KB.
    package static let byteLimit: Int = 8 << 20
    /// Elements in a document; more are a defect. A full page of a listing has about 10,000.
    package static let elementLimit: Int = 100_000
    /// Levels of elements; more are a defect.
    package static let depthLimit: Int = 16

    package let name: String
    /// The element's own characters, without those of its children.
    package let text: String
    package let children: [XMLElement]

    /// The root of the document in `bytes`, which must be whole.
    package static func root(of bytes: [UInt8]) throws(ByteDefect) -> XMLElement {
        guard bytes.count <= byteLimit else { throw ByteDefect(offset: byteLimit) }
        if let offset = UTF8Validation.firstDefect(bytes.span, in: 0..<bytes.count) {
            throw ByteDefect(offset: offset)
        }
        var reader = XMLReader(rest: bytes[...])
        try reader.skipOutsideRoot()
        let root = try reader.element(depth: 1)
        try reader.skipOutsideRoot()
        guard reader.rest.isEmpty else { throw reader.defect }
        return root
    }

    /// The first child of this name.
    package subscript(name: String) -> XMLElement? { children.first { $0.name == name } }
}

private struct XMLReader {
    private static let spaces: [UInt8] = Array(" \t\r\n".utf8)
    private static let entities: [String: String] = [
        "lt": "<", "gt": ">", "amp": "&", "quot": "\"", "apos": "'",
    ]

    var rest: ArraySlice<UInt8>
    var elementCount: Int = 0

    var defect: ByteDefect { ByteDefect(offset: rest.startIndex) }

    mutating func skipOutsideRoot() throws(ByteDefect) {
        repeat { rest = rest.drop(while: Self.spaces.contains) } while try skipRemark()
    }

    mutating func element(depth: Int) throws(ByteDefect) -> XMLElement {
        elementCount += 1
        guard depth <= XMLElement.depthLimit, elementCount <= XMLElement.elementLimit, skip("<")
        else { throw defect }
        let name = try self.name()
        while !skip(">") {
            if skip("/>") { return XMLElement(name: name, text: "", children: []) }
            try skipInAttributes()
        }
        var text: [UInt8] = []
        var children: [XMLElement] = []
        while !skip("</") {
            guard let byte = rest.first else { throw defect }
            if skip("&") {
                text += try reference().utf8
            } else if byte != UInt8(ascii: "<") {
                text.append(rest.removeFirst())
            } else if skip("<![CDATA[") {
                text += try take(until: "]]>")
            } else if try !skipRemark() {
                children.append(try element(depth: depth + 1))
            }
        }
        guard try self.name() == name, try take(until: ">").allSatisfy(Self.spaces.contains) else {
            throw defect
        }
        return XMLElement(
            name: name, text: String(decoding: text, as: UTF8.self), children: children)
    }

    private mutating func name() throws(ByteDefect) -> String {
        let name = rest.prefix {
            ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || "-._:".utf8.contains($0)
        }
        guard !name.isEmpty else { throw defect }
        rest = rest[name.endIndex...]
        return String(decoding: name, as: UTF8.self)
    }

    /// Skips one byte, or a whole quoted value.
    private mutating func skipInAttributes() throws(ByteDefect) {
        for quote in ["\"", "'"] where skip(quote) {
            _ = try take(until: quote)
            return
        }
        guard let byte = rest.popFirst(), byte != UInt8(ascii: "<") else { throw defect }
    }

    /// The character that a reference stands for. Its `&` has been read.
    private mutating func reference() throws(ByteDefect) -> String {
        let radix: Int? = skip("#x") ? 16 : skip("#") ? 10 : nil
        let name = String(decoding: try take(until: ";"), as: UTF8.self)
        if radix == nil, let text = Self.entities[name] { return text }
        guard let radix, let number = UInt32(name, radix: radix),
            let scalar = Unicode.Scalar(number)
        else { throw defect }
        return String(scalar)
    }

    /// Skips a comment or a processing instruction; false if none follows.
    private mutating func skipRemark() throws(ByteDefect) -> Bool {
        for (start, end) in [("<?", "?>"), ("<!--", "-->")] where skip(start) {
            _ = try take(until: end)
            return true
        }
        return false
    }

    /// The bytes before `end`, which is read too.
    private mutating func take(until end: String) throws(ByteDefect) -> ArraySlice<UInt8> {
        let start = rest
        while !skip(end) {
            guard rest.popFirst() != nil else { throw defect }
        }
        return start[..<(rest.startIndex - end.utf8.count)]
    }

    private mutating func skip(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }
}
