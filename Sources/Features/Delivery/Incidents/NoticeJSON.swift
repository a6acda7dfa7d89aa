import JSON
import Monitoring
import PeerWire
import Records

/// A notice as a JSON webhook gets it. It has no member `text`: a chat service would read that as
/// markup.
enum NoticeJSON {
    static func object(_ text: NoticeText, id: String, cluster: Identifier) -> [UInt8] {
        JSONObject([
            "id": id, "subject": text.subject, "incidents": text.items.map { json($0, of: text) },
            "further_open": text.notice.furtherOpen, "further_closed": text.notice.furtherClosed,
            "daybook_log": "\(cluster)", "url": text.monitorsURL,
        ]).jsonBytes
    }

    private static func json(_ item: IncidentText, of text: NoticeText) -> JSONObject {
        let incident: Incident = item.item.incident
        var object: JSONObject = [
            "news": slug(item.item.news), "monitor": incident.monitorName, "subject": item.title,
        ]
        if !item.item.news.isOfMonitor { object += json(incident) }
        let run = item.cause.map { json($0, url: text.url(of: $0), hasNotes: item.notedRun != nil) }
        let closing = item.closing.map { json($0, url: text.url(of: $0), hasNotes: false) }
        object += ["run_missing": item.absence, "run": run, "closing_run": closing]
        return object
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

    private static func json(_ incident: Incident) -> JSONObject {
        let cause: IncidentCause = incident.cause
        var object: JSONObject = [
            "id": incident.id, "problem": incident.key.problem.slug,
            "state": incident.closure == nil ? "open" : "closed", "opened_at": incident.openedAt,
            "closed_at": incident.closure?.time, "ending": incident.closure?.ending.slug,
            "due_at": cause.dueAt, "count": cause.count > 0 ? cause.count : nil,
        ]
        for (name, microseconds) in [
            ("usual_seconds", cause.usualMicroseconds), ("limit_seconds", cause.limitMicroseconds),
            ("recent_seconds", cause.recentMicroseconds),
        ] where microseconds > 0 {
            object.add(name, seconds(microseconds))
        }
        return object
    }

    private static func json(_ record: RunRecord, url: String?, hasNotes: Bool) -> JSONObject {
        let text = { (bytes: [UInt8]) in String(decoding: bytes, as: UTF8.self) }
        let (run, key) = (record.run, record.key)
        let start: Timestamp? = run.startedAt == .absent ? nil : run.startedAt
        return [
            "sequence": run.sequence.value, "unique_id": text(record.uniqueID),
            "application": text(key.application), "file_name": text(key.fileName),
            "script_name": text(key.scriptName), "host_name": text(record.hostName),
            "start_time": start, "duration_seconds": run.hasStopped ? seconds(run.duration) : nil,
            "failure": hasNotes ? record.failureMessage : record.failureReason,
            "notes_excerpt": hasNotes ? record.notesExcerpt : nil, "url": url,
        ]
    }

    private static func seconds(_ microseconds: UInt64) -> RawJSON {
        let (whole, rest) = microseconds.quotientAndRemainder(dividingBy: 1_000_000)
        let digits = String(1_000_000 + rest).dropFirst()
        return RawJSON(rest == 0 ? "\(whole)" : "\(whole).\(digits)")
    }
}
