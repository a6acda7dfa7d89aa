package import JSON

extension JSONDocument {
    /// The members of a node, in their order; none unless it is an object.
    package func namedValues(of object: Int, in bytes: [UInt8]) -> [(name: String, value: Int)] {
        var found: [(name: String, value: Int)] = []
        var next: Int? = kind(object) == .object ? firstChild(of: object) : nil
        while let node: Int = next {
            next = nextName(after: node, in: object)
            found.append((string(node, from: bytes.span) ?? "", value(of: node)))
        }
        return found
    }

    /// A string without its escapes, or the first 1,000 bytes of any other value.
    package func sampleText(of value: Int, in bytes: [UInt8]) -> String {
        string(value, from: bytes.span)
            ?? String(decoding: bytes[self[value].range].prefix(1_000), as: UTF8.self)
    }

    /// The value that a path such as `stats.duration` or `steps.0.start` names. Its parts count as names of columns do.
    func nestedValue(at path: String, in bytes: [UInt8]) -> Int? {
        guard path.contains(".") else { return nil }
        var node: Int = root
        for part in path.split(separator: ".") {
            let key = ColumnKey(String(part))
            let inner: Int? =
                kind(node) == .array
                ? UInt16(part).flatMap { elements(of: node).dropFirst(Int($0)).first }
                : namedValues(of: node, in: bytes).first { ColumnKey($0.name) == key }?.value
            guard let inner else { return nil }
            node = inner
        }
        return node == root ? nil : node
    }
}
