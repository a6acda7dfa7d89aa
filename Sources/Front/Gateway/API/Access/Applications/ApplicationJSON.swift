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

    static func append(
        _ application: ApplicationRow, _ access: WidenedAccess = .init(), to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("id", UInt64(application.number), to: &output)
        object.member("slug", application.slug, to: &output)
        object.member("name", application.name, to: &output)
        object.member("time_zone", application.times.timeZone, to: &output)
        object.name("date_order", to: &output)
        if let order = application.times.dateOrder {
            JSONWriter.append(order.slug, to: &output)
        } else {
            JSONWriter.appendNull(to: &output)
        }
        access.append(in: &object, to: &output)
        object.close(to: &output)
    }

    /// The details of an administrative event: each setting that `change` gives, with its new value
    /// and the one it had in `old`.
    static func details(of change: ApplicationChange, from old: ApplicationRow?) -> [UInt8] {
        let settings: [(name: StaticString, old: String?, new: String?)] = [
            ("name", old?.name, change.name),
            ("time_zone", old?.times.timeZone, change.timeZone),
            ("date_order", old?.times.dateOrder?.slug, change.dateOrder?.slug),
        ]
        var details: [UInt8] = []
        var object = JSONObjectWriter(to: &details)
        for setting in settings {
            guard let new = setting.new else { continue }
            object.name(setting.name, to: &details)
            var values = JSONObjectWriter(to: &details)
            if let old = setting.old { values.member("from", old, to: &details) }
            values.member("to", new, to: &details)
            values.close(to: &details)
        }
        object.close(to: &details)
        return details
    }
}
