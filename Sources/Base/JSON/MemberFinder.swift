/// Finds the same members in many JSON objects, in one pass over each.
package struct MemberFinder: Sendable {
    private let names: [StaticString]
    /// For each name and for the start of an object, the name that came next the last time. Most
    /// objects have their members in one order.
    private var successors: [Int]
    /// The JSON node of each name's value in the last object.
    package private(set) var values: [Int?]

    /// `names` must not be empty.
    package init(_ names: [StaticString]) {
        self.names = names
        successors = Array(repeating: 0, count: names.count + 1)
        values = Array(repeating: nil, count: names.count)
    }

    /// Looks at the root of the document, which was parsed from `bytes`.
    package mutating func find(in document: JSONDocument, _ bytes: Span<UInt8>) {
        for index in values.indices { values[index] = nil }
        guard document.kind(document.root) == .object else { return }
        var previous = names.count
        var next: Int? = document.firstChild(of: document.root)
        while let name = next {
            if let index = index(of: name, expected: successors[previous], document, bytes) {
                values[index] = document.value(of: name)
                if successors[previous] != index { successors[previous] = index }
                previous = index
            }
            next = document.nextName(after: name, in: document.root)
        }
    }

    private func index(of name: Int, expected: Int, _ document: JSONDocument, _ bytes: Span<UInt8>)
        -> Int?
    {
        if document.equals(name, names[expected], in: bytes) { return expected }
        let (hasEscapes, length) = (document[name].hasEscapes, document[name].content.count)
        for index in names.indices where hasEscapes || names[index].utf8CodeUnitCount == length {
            if document.equals(name, names[index], in: bytes) { return index }
        }
        return nil
    }
}
