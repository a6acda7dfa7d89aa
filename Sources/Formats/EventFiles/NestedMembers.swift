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

    /// The value that a path such as `stats.duration` names. Its parts count as names of columns do.
    func nestedValue(at path: String, in bytes: [UInt8]) -> Int? {
        guard path.contains(".") else { return nil }
        var node: Int = root
        for key in path.split(separator: ".").map({ ColumnKey(String($0)) }) {
            guard
                let member = namedValues(of: node, in: bytes).first(where: {
                    ColumnKey($0.name) == key
                })
            else { return nil }
            node = member.value
        }
        return node == root ? nil : node
    }
}
