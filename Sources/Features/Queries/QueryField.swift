import Records

/// The field named before the colon of a term.
enum QueryField: Equatable, Sendable {
    case attribute(AttributeValue.Attribute)
    case notes
    case member(path: [[UInt8]])
    case duration
    case started
    case recorded
    case outcome

    private static let named: [(name: String, field: QueryField)] = [
        ("script", .attribute(.scriptName)), ("script_name", .attribute(.scriptName)),
        ("host", .attribute(.hostName)), ("host_name", .attribute(.hostName)),
        ("file", .attribute(.fileName)), ("file_name", .attribute(.fileName)),
        ("id", .attribute(.uniqueID)), ("unique_id", .attribute(.uniqueID)),
        ("updated_in", .attribute(.updatedIn)), ("application", .attribute(.application)),
        ("notes", .notes), ("duration", .duration), ("outcome", .outcome),
        ("started", .started), ("start_time", .started),
        ("recorded", .recorded), ("recorded_at", .recorded),
    ]

    /// `name` is in lower case.
    init?(name: String) {
        guard let known = Self.named.first(where: { $0.name == name }) else { return nil }
        self = known.field
    }

    /// The short name; `notes` for a member.
    var name: String { Self.named.first { $0.field == self }?.name ?? "notes" }

    /// Advice for a name that rows have and queries lack; nil for any other.
    static func advice(onMissing name: String) -> String? {
        switch name {
        case "written_by", "written_by_name":
            "a query cannot select by the token or user that wrote an event: for a token, use "
                + "--written-by ID, the parameter written_by, or its page under People"
        case "revision":
            "a query cannot select by revision: an event's history lists its revisions"
        default: nil
        }
    }

    /// The field that `name` is a misspelling of.
    static func nearest(to name: String) -> String? {
        Spelling.nearest(to: name, among: named.map(\.name))
    }
}
