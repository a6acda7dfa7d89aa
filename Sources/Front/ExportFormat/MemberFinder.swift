import JSON

/// Finds the same members in many JSON objects, in one pass over each.
struct MemberFinder {
    private let names: [StaticString]
    /// Indexes into `names`, grouped by the name's length.
    private let namesOfLength: [[Int]]
    /// The JSON node of each name's value in the last object.
    private(set) var values: [Int?]

    init(_ names: [StaticString]) {
        self.names = names
        let longest: Int = names.map(\.utf8CodeUnitCount).max() ?? 0
        namesOfLength = (0...longest).map { (length: Int) -> [Int] in
            names.indices.filter { names[$0].utf8CodeUnitCount == length }
        }
        values = Array(repeating: nil, count: names.count)
    }

    /// Looks at the root of the document, which was parsed from `bytes`.
    mutating func find(in document: JSONDocument, _ bytes: Span<UInt8>) {
        for index in values.indices { values[index] = nil }
        guard document.kind(document.root) == .object else { return }
        var next: Int? = document.firstChild(of: document.root)
        while let name = next {
            for index in candidates(for: document[name])
            where document.equals(name, names[index], in: bytes) {
                values[index] = document.value(of: name)
                break
            }
            next = document.nextName(after: name, in: document.root)
        }
    }

    private func candidates(for name: JSONNode) -> [Int] {
        guard !name.hasEscapes else { return Array(names.indices) }
        let length: Int = name.content.count
        return length < namesOfLength.count ? namesOfLength[length] : []
    }
}
