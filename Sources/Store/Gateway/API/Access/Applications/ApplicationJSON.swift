import JSON
import Ledger
import Records

/// An application in a response.
enum ApplicationJSON {
    static let schema: Schema = .named(
        "Application",
        .object([
            .required("id", .integer()), .required("slug", .text()), .required("name", .text()),
            .required("time_zone", .text()),
            .required(
                "date_order", .nullable(.words(TimeConventions.DateOrder.allCases.map(\.slug)))),
            WidenedAccess.gainsMember, WidenedAccess.inheritsMember,
        ]))

    static func json(_ application: ApplicationRow, _ access: WidenedAccess = .init()) -> JSONObject
    {
        access.added(to: [
            "id": application.number, "slug": application.slug, "name": application.name,
            "time_zone": application.times.timeZone,
            "date_order": application.times.dateOrder.map(\.slug).orNull,
        ])
    }

    /// The details of an administrative event: each setting that `change` gives, with its new value
    /// and the one it had in `old`.
    static func details(of change: ApplicationChange, from old: ApplicationRow?) -> JSONObject {
        func setting(_ old: String?, _ new: String?) -> JSONObject? {
            new.map { ["from": old, "to": $0] }
        }
        return [
            "name": setting(old?.name, change.name),
            "time_zone": setting(old?.times.timeZone, change.timeZone),
            "date_order": setting(old?.times.dateOrder?.slug, change.dateOrder?.slug),
        ]
    }
}
