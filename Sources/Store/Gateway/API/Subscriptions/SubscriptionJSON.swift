import Diagnosis
import JSON
import Queries
import Records

/// Subscriptions as JSON.
enum SubscriptionJSON {
    static let schema: Schema = .named(
        "Subscription",
        .object([
            .required("name", .text()), .required("application", .text()),
            .required("filters", .array(.text())), .optional("search.term", .text()),
            .optional("q", .text()), .optional("hint", .text()),
            .required("reach", .reach), .required("made_by", .text()),
            .required("created_at", .time),
            .required("next_sequence", .integer()), .optional("read_until", .time),
            .optional("behind", .integer()), .optional("removals", .constant(true)),
            .optional("oldest_unread_at", .nullable(.time)),
            .optional("oldest_unread_age_seconds", .integer()),
        ]))

    static let listSchema: Schema = .object([.required("subscriptions", .array(schema))])

    static func list(
        _ rows: [SubscriptionRow], _ unread: UnreadTimes, logEnd: Sequence?, at time: Timestamp
    ) -> JSONObject {
        [
            "subscriptions": rows.map {
                json($0, logEnd: logEnd, unread: unread.view(of: $0), at: time)
            }
        ]
    }

    /// With `logEnd` the object has `behind`, which only administrators see.
    static func json(
        _ row: SubscriptionRow, logEnd: Sequence? = nil, unread: UnreadView = .init(),
        hint: String? = nil, at time: Timestamp
    ) -> JSONObject {
        let hints = [TypedQuery.remark(onStored: row.query), hint].compactMap(\.self)
        var object: JSONObject = ["name": row.name, "application": row.application]
        object += conditions(of: row)
        object += [
            "hint": hints.isEmpty ? nil : hints.joined(separator: "; "),
            "removals": row.wantsRemovals ? true : nil, "reach": row.reach.slug,
            "made_by": row.maker, "created_at": row.createdAt, "next_sequence": row.position.value,
            "behind": logEnd.map(row.behind), "read_until": row.readUntil(at: time),
        ]
        if let oldest = unread.oldestAt, let age = unread.ageSeconds {
            object += ["oldest_unread_at": oldest.orNull, "oldest_unread_age_seconds": age]
        }
        return object
    }

    static func conditions(of row: SubscriptionRow) -> JSONObject {
        [
            "filters": row.filters, "search.term": row.term.isEmpty ? nil : row.term,
            "q": row.query.isEmpty ? nil : row.query,
        ]
    }
}

extension SubscriptionRow {
    /// How many sequences its reader has not acknowledged yet.
    func behind(_ logEnd: Sequence) -> UInt64 { max(logEnd, position).value - position.value }
}
