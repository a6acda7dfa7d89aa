import JSON
import Monitoring
import PeerWire
import Records

/// A notice as a JSON webhook gets it. It has no member `text`: a chat service would read that as
/// markup.
enum NoticeJSON {
    static func object(_ text: NoticeText, id: String, cluster: Identifier) -> [UInt8] {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("id", id, to: &body)
        object.member("subject", text.subject, to: &body)
        object.name("incidents", to: &body)
        var array = JSONArrayWriter(to: &body)
        for item in text.items {
            array.element(to: &body)
            append(item, of: text, to: &body)
        }
        array.close(to: &body)
        object.member("further_open", UInt64(text.notice.furtherOpen), to: &body)
        object.member("further_closed", UInt64(text.notice.furtherClosed), to: &body)
        object.member("daybook_log", "\(cluster)", to: &body)
        if let url = text.monitorsURL { object.member("url", url, to: &body) }
        object.close(to: &body)
        return body
    }

    private static func append(_ item: IncidentText, of text: NoticeText, to body: inout [UInt8]) {
        let incident: Incident = item.item.incident
        var object = JSONObjectWriter(to: &body)
        object.member("news", slug(item.item.news), to: &body)
        object.member("monitor", incident.monitorName, to: &body)
        object.member("subject", item.title, to: &body)
        if !item.item.news.isOfMonitor { append(incident, &object, to: &body) }
        if let absence = item.absence { object.member("run_missing", absence, to: &body) }
        if let run = item.cause {
            object.name("run", to: &body)
            append(run, url: text.url(of: run), hasNotes: item.notedRun != nil, to: &body)
        }
        if let run = item.closing {
            object.name("closing_run", to: &body)
            append(run, url: text.url(of: run), hasNotes: false, to: &body)
        }
        object.close(to: &body)
    }

    private static func slug(_ news: IncidentNotice.News) -> String {
        switch news {
        case .opened: "opened"
        case .reminder: "reminder"
        case .closed: "closed"
        case .passed: "opened-and-closed"
        case .test: "test"
        case .noRoom: "no-room"
        }
    }

    private static func append(
        _ incident: Incident, _ object: inout JSONObjectWriter, to body: inout [UInt8]
    ) {
        let cause: IncidentCause = incident.cause
        object.member("id", incident.id, to: &body)
        object.member("problem", incident.key.problem.slug, to: &body)
        object.member("state", incident.closure == nil ? "open" : "closed", to: &body)
        object.member("opened_at", RFC3339.text(incident.openedAt), to: &body)
        if let closure = incident.closure {
            object.member("closed_at", RFC3339.text(closure.time), to: &body)
            object.member("ending", closure.ending.slug, to: &body)
        }
        if let dueAt = cause.dueAt { object.member("due_at", RFC3339.text(dueAt), to: &body) }
        if cause.count > 0 { object.member("count", UInt64(cause.count), to: &body) }
        let durations: [(name: StaticString, microseconds: UInt64)] = [
            ("usual_seconds", cause.usualMicroseconds), ("limit_seconds", cause.limitMicroseconds),
            ("recent_seconds", cause.recentMicroseconds),
        ]
        for duration in durations where duration.microseconds > 0 {
            object.name(duration.name, to: &body)
            appendSeconds(duration.microseconds, to: &body)
        }
    }

    private static func append(
        _ record: RunRecord, url: String?, hasNotes: Bool, to body: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &body)
        object.member("sequence", record.run.sequence.value, to: &body)
        let names: [(member: StaticString, bytes: [UInt8])] = [
            ("unique_id", record.uniqueID), ("application", record.key.application),
            ("file_name", record.key.fileName), ("script_name", record.key.scriptName),
            ("host_name", record.hostName),
        ]
        for name in names {
            object.member(name.member, String(decoding: name.bytes, as: UTF8.self), to: &body)
        }
        if record.run.startedAt != .absent {
            object.member("start_time", RFC3339.text(record.run.startedAt), to: &body)
        }
        if record.run.hasStopped {
            let member: StaticString = "duration_seconds"
            object.name(member, to: &body)
            appendSeconds(record.run.duration, to: &body)
        }
        if let failure = hasNotes ? record.failureMessage : record.failureReason {
            object.member("failure", failure, to: &body)
        }
        if hasNotes { object.member("notes_excerpt", record.notesExcerpt, to: &body) }
        if let url { object.member("url", url, to: &body) }
        object.close(to: &body)
    }

    private static func appendSeconds(_ microseconds: UInt64, to body: inout [UInt8]) {
        JSONWriter.append(microseconds / 1_000_000, to: &body)
        guard microseconds % 1_000_000 > 0 else { return }
        let digits = String(1_000_000 + microseconds % 1_000_000)
        body.append(contentsOf: ".\(digits.dropFirst())".utf8)
    }
}
