/// Other tools' names for Daybook's fields. All names are in lower case.
enum FieldAliases {
    /// Each with the filter that means the same.
    static let filters: [String: String] = [
        "after": "since", "earliest": "since", "before": "until", "latest": "until",
        "newer_than": "since", "older_than": "until",
    ]
    static let stops: Set<String> = ["stop_time", "stopped", "end_time", "ended", "finished"]
    static let withoutMeaning: Set<String> = ["index", "sourcetype", "sort", "_index", "in"]

    private static let fields: [(field: String, aliases: Set<String>)] = [
        ("host", ["hostname", "host.name", "host.hostname", "server", "machine", "computer"]),
        ("script", ["scriptname", "script.name", "job", "job_name", "jobname", "task", "name"]),
        ("file", ["filename", "file.name", "database"]),
        ("application", ["app", "service"]),
        (
            "outcome",
            ["status", "state", "result", "level", "severity", "conclusion", "event.outcome"]
        ),
        ("notes", ["message", "msg", "text", "body", "_raw", "_msg"]),
        ("duration", ["duration_seconds", "elapsed", "runtime", "took", "lasted"]),
        (
            "started",
            stops.union([
                "date", "day", "time", "_time", "timestamp", "@timestamp", "start", "started_at",
                "created", "created_at",
            ])
        ),
        ("recorded", ["updated", "updated_at"]),
    ]

    static func field(for name: String) -> String? {
        let plain = name.hasSuffix(".keyword") ? String(name.dropLast(8)) : name
        return QueryField(name: plain) != nil
            ? plain : fields.first { $0.aliases.contains(plain) }?.field
    }
}
