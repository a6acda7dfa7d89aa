import JSON
import Ledger
import Monitoring
import Records
import Times

/// Quiet times as JSON.
enum QuietTimeJSON {
    static let schema: Schema = .object([
        .required("id", .integer()), .optional("host_name", .text()),
        .optional("script_name", .text()), .optional("from", .time), .optional("until", .time),
        .optional("cron", .text()), .optional("time_zone", .text()),
        .optional("duration_seconds", .integer()), .required("active", .flag),
        .optional("begins_at", .time), .optional("ends_at", .time),
    ])

    static func json(_ row: QuietTimeRow, now: Timestamp, _ zones: TimeZones) -> JSONObject {
        let (quiet, window) = (row.time, row.time.window(at: now, zones))
        let isActive = window?.contains(now) ?? false
        return [
            "id": row.id, "host_name": quiet.hostName.isEmpty ? nil : quiet.hostName,
            "script_name": quiet.scriptName.isEmpty ? nil : quiet.scriptName,
            "cron": quiet.repetition?.cron, "time_zone": quiet.repetition?.zone,
            "duration_seconds": quiet.repetition?.seconds, "active": isActive,
            "from": quiet.from, "until": quiet.until,
            "begins_at": isActive ? nil : window?.lowerBound, "ends_at": window?.upperBound,
        ]
    }
}
