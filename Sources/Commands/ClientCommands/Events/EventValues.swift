import JSON

/// The values of one revision of an event, for showing what a later one has changed.
struct EventValues {
    private static let attributes: [StaticString] = [
        "script_name", "host_name", "file_name", "start_time", "stop_time", "updated_in",
    ]
    /// Objects that are nested deeper are one value.
    private static let depthLimit: Int = 4

    /// In the order of their first appearance. A member of a note is named by its path.
    private var names: [String] = []
    /// Several notes may have the same member. Texts are in quotes.
    private var values: [String: [String]] = [:]

    /// Without values: compared with this, all values of a revision are new.
    init() {}

    init(_ row: JSONAnswer) {
        let root: Int = row.document.root
        for name in Self.attributes {
            if let value = row.optionalText(name, root) { add(value, as: "\(name)") }
        }
        for note in row.elements("notes", root) { add(note, of: row, path: []) }
    }

    /// A line for each name whose values differ, such as `price: 100 → 10`.
    func changes(since earlier: EventValues) -> [String] {
        (names + earlier.names.filter { values[$0] == nil }).compactMap { name in
            var old = earlier.values[name, default: []][...]
            var new = values[name, default: []][...]
            while let first = old.first, first == new.first {
                (old, new) = (old.dropFirst(), new.dropFirst())
            }
            while let last = old.last, last == new.last {
                (old, new) = (old.dropLast(), new.dropLast())
            }
            guard !old.isEmpty || !new.isEmpty else { return nil }
            let before: String = old.isEmpty ? "" : old.joined(separator: ", ") + " → "
            return "\(name): \(before)\(new.isEmpty ? "(removed)" : new.joined(separator: ", "))"
        }
    }

    private mutating func add(_ node: Int, of row: JSONAnswer, path: [String]) {
        let document: JSONDocument = row.document
        guard document.kind(node) == .object, path.count < Self.depthLimit,
            let first = document.firstChild(of: node)
        else {
            let text: String? = document.string(node, from: row.bytes.span)
            let name: String = path.isEmpty ? "note" : path.joined(separator: ".")
            let isTaken: Bool = Self.attributes.contains { "\($0)" == name }
            return add(
                text.map { "\"\($0)\"" } ?? row.raw(node), as: isTaken ? "notes.\(name)" : name)
        }
        var next: Int? = first
        while let member = next {
            let name: String = document.string(member, from: row.bytes.span) ?? ""
            add(document.value(of: member), of: row, path: path + [name])
            next = document.nextName(after: member, in: node)
        }
    }

    private mutating func add(_ value: String, as name: String) {
        if values[name] == nil { names.append(name) }
        values[name, default: []].append(value)
    }
}
