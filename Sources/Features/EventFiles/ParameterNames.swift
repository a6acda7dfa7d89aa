import JSON

/// A column or member that has a value, but no use.
package struct UnknownName: Equatable, Sendable {
    package let line: UInt64
    package let name: String
}

extension String {
    /// Characters of a name or cell that a message quotes.
    private static let quotedCharacters = 64

    /// Its beginning, if it is too long for a message.
    package var abbreviated: String {
        let head = unicodeScalars.prefix(Self.quotedCharacters)
        return head.endIndex == unicodeScalars.endIndex ? self : String(head) + "…"
    }
}

/// Finds names that no parameter has, each once.
struct ParameterNames {
    /// Further ones are not told.
    static let limit = 20

    /// The members and columns that Daybook adds to the events that it exports.
    static let exportedNames: Set<String> = [
        "start_time_utc", "stop_time_utc", "duration_seconds", "outcome", "outcome_note",
        "outcome_rule", "alerts_suppressed", "sequence", "revision", "recorded_at", "leaf_hash",
        "written_by", "written_by_name", "current", "compacted", "erased", "recorded_at_utc",
        "notes_cut", "removed", "reason",
    ]

    private let known: [[UInt8]]
    private let assigned: Set<ColumnKey>
    private(set) var found: [UnknownName] = []

    /// `assignments` give a use to further names.
    init(_ parameters: [EventParameter], assignments: [ColumnAssignment] = []) {
        known = parameters.map { Array($0.name.utf8) }
        assigned = Set(
            assignments.flatMap { assignment -> [ColumnKey] in
                let outer = String(assignment.column.prefix { $0 != "." })
                return [ColumnKey(assignment.column)]
                    + (assignment.target == nil ? [] : [ColumnKey(outer)])
                    + (assignment.dateAndTime ?? [])
            })
    }

    /// Looks at the members of the object that `document` holds.
    mutating func check(_ document: JSONDocument, _ bytes: Span<UInt8>, line: UInt64) {
        var place = 0
        var name = document.firstChild(of: document.root)
        while let current = name {
            if !isKnown(current, document, bytes, &place),
                Self.isFilled(document.value(of: current), document)
            {
                let text: String = document.string(current, from: bytes) ?? ""
                // The row for a range of expired revisions has no hash.
                let isExported: Bool =
                    Self.exportedNames.contains(text)
                    && document.member("leaf_hash", of: document.root, in: bytes) != nil
                    || document.member("first_sequence", of: document.root, in: bytes) != nil
                if !isExported, assigned.isEmpty || !assigned.contains(ColumnKey(text)) {
                    add(text, line: line)
                }
            }
            name = document.nextName(after: current, in: document.root)
        }
    }

    mutating func add(_ name: String, line: UInt64) {
        guard found.count < Self.limit, case let name = name.abbreviated,
            !found.contains(where: { $0.name == name })
        else { return }
        found.append(UnknownName(line: line, name: name))
    }

    private static func isFilled(_ value: Int, _ document: JSONDocument) -> Bool {
        switch document.kind(value) {
        case .null: false
        case .string: !document[value].content.isEmpty
        case .array, .object: document.firstChild(of: value) != nil
        default: true
        }
    }

    /// Begins at `place`, for events mostly have their members in one order.
    private func isKnown(
        _ name: Int, _ document: JSONDocument, _ bytes: Span<UInt8>, _ place: inout Int
    ) -> Bool {
        for step in known.indices {
            let candidate = (place + step) % known.count
            let text = known[candidate]
            if document.equals(name, text.span, in: bytes) {
                place = candidate + 1
                return true
            }
        }
        return false
    }
}
