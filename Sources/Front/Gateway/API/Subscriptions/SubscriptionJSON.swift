import Diagnosis
import JSON
import Queries
import Records

/// Subscriptions as JSON.
enum SubscriptionJSON {
    static let schema: Schema = .object([
        .required("name", .text()), .required("application", .text()),
        .required("filters", .array(.text())), .optional("search.term", .text()),
        .optional("q", .text()), .optional("hint", .text()),
        .required("reach", .reach), .required("made_by", .text()), .required("created_at", .time),
        .required("next_sequence", .integer()), .optional("read_until", .time),
        .optional("behind", .integer()), .optional("removals", .constant(true)),
        .optional("oldest_unread_at", .nullable(.time)),
        .optional("oldest_unread_age_seconds", .integer()),
    ])

    static let listSchema: Schema = .object([.required("subscriptions", .array(schema))])

    static func list(
        _ rows: [SubscriptionRow], _ unread: UnreadTimes, logEnd: Sequence?, at time: Timestamp
    ) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.name("subscriptions", to: &output)
        var array = JSONArrayWriter(to: &output)
        for row in rows {
            array.element(to: &output)
            append(row, logEnd: logEnd, unread: unread.view(of: row), at: time, to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
        return output
    }

    /// With `logEnd` the object has `behind`, which only administrators see.
    static func append(
        _ row: SubscriptionRow, logEnd: Sequence? = nil, unread: UnreadView = .init(),
        hint: String? = nil, at time: Timestamp,
        to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("name", row.name, to: &output)
        object.member("application", row.application, to: &output)
        append(conditionsOf: row, in: &object, to: &output)
        let hints = [TypedQuery.remark(onStored: row.query), hint].compactMap(\.self)
        if !hints.isEmpty { object.member("hint", hints.joined(separator: "; "), to: &output) }
        if row.wantsRemovals {
            object.name("removals", to: &output)
            JSONWriter.append(true, to: &output)
        }
        object.member("reach", row.reach.slug, to: &output)
        object.member("made_by", row.maker, to: &output)
        object.member("created_at", RFC3339.text(row.createdAt), to: &output)
        object.member("next_sequence", row.position.value, to: &output)
        if let logEnd { object.member("behind", row.behind(logEnd), to: &output) }
        if let end = row.readUntil(at: time) {
            object.member("read_until", RFC3339.text(end), to: &output)
        }
        if let time = unread.oldestAt, let age = unread.ageSeconds {
            object.name("oldest_unread_at", to: &output)
            time.orNull.appendJSON(to: &output)
            object.member("oldest_unread_age_seconds", age, to: &output)
        }
        object.close(to: &output)
    }

    static func append(conditionsOf row: SubscriptionRow, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        append(conditionsOf: row, in: &object, to: &output)
        object.close(to: &output)
    }

    static func append(
        conditionsOf row: SubscriptionRow, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.name("filters", to: &output)
        var array = JSONArrayWriter(to: &output)
        for filter in row.filters {
            array.element(to: &output)
            JSONWriter.append(filter, to: &output)
        }
        array.close(to: &output)
        if !row.term.isEmpty { object.member("search.term", row.term, to: &output) }
        if !row.query.isEmpty { object.member("q", row.query, to: &output) }
    }
}

extension SubscriptionRow {
    /// How many sequences its reader has not acknowledged yet.
    func behind(_ logEnd: Sequence) -> UInt64 { max(logEnd, position).value - position.value }
}
