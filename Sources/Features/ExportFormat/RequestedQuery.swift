import JSON
package import Records

/// The query of a replay or an export: its text, and the moment from which relative times count.
package struct RequestedQuery: Equatable, Sendable {
    /// The query as it was sent, without the secrets of tokens. Empty if there is only the filter
    /// `outcome`.
    package let text: String
    package let time: Timestamp
    /// Whether another `time` would select other events.
    package let isRelative: Bool
    /// How the query was read, or why it may not select what was meant.
    package var remark: String?

    package init(_ text: String, time: Timestamp, isRelative: Bool = false) {
        self.text = String(decoding: TokenRedaction.redact(Array(text.utf8)), as: UTF8.self)
        self.time = time
        self.isRelative = isRelative
    }

    /// A description for the last line of a table. The query is a JSON string, so it has no line
    /// break.
    var statement: String {
        var quoted: [UInt8] = []
        JSONWriter.append(text, to: &quoted)
        return "selected at \(RFC3339.text(time)) by the query "
            + String(decoding: quoted, as: UTF8.self)
    }
}
