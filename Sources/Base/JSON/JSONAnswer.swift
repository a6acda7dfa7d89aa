/// An answer's JSON with the bytes that it points into.
package struct JSONAnswer {
    package let bytes: [UInt8]
    package private(set) var document = JSONDocument()

    package init(parsing bytes: [UInt8]) throws(JSONDefect) {
        self.bytes = bytes
        try document.parse(bytes.span)
    }

    package func member(_ name: StaticString, _ object: Int) -> Int? {
        document.member(name, of: object, in: bytes.span)
    }

    package func isTrue(_ name: StaticString, _ object: Int) -> Bool {
        member(name, object).flatMap { document.boolean($0) } ?? false
    }

    /// The member as people read it: a string's text, other values as they are written; a dash
    /// where there is none.
    package func text(_ name: StaticString, _ object: Int) -> String {
        guard let node = member(name, object), document.kind(node) != .null else { return "-" }
        return document.string(node, from: bytes.span) ?? raw(node)
    }

    /// nil if the member is missing or no string.
    package func optionalText(_ name: StaticString, _ object: Int) -> String? {
        member(name, object).flatMap { document.string($0, from: bytes.span) }
    }

    /// The strings of the array in member `name`.
    package func texts(_ name: StaticString, _ object: Int) -> [String] {
        elements(name, object).compactMap { document.string($0, from: bytes.span) }
    }

    /// The value's bytes as they came.
    package func raw(_ node: Int) -> String {
        String(decoding: bytes[document[node].range], as: UTF8.self)
    }

    /// The elements of the array in member `name`; none where it is no array.
    package func elements(_ name: StaticString, _ object: Int) -> [Int] {
        member(name, object).map { elements(of: $0) } ?? []
    }

    package func elements(of array: Int) -> [Int] { document.elements(of: array) }
}
