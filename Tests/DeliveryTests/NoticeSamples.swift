import Bytes
import Crypto
import Monitoring
import Records

@testable import Delivery
@testable import Ledger

/// Runs, incidents and notices for tests.
enum NoticeSamples {
    /// 2026-11-24 03:11:25 UTC.
    static let start: Timestamp = .init(microseconds: 1_795_489_885_000_000)
    static let console: String = "https://daybook.example.com/console/"

    /// The stored record of a run that took 200 s.
    static func record(
        script: String = "Nightly import", host: String = "fm1", notes: String = "[]",
        startedAt: Timestamp = start
    ) -> [UInt8] {
        var values: [UInt8] = []
        func add(_ text: String) -> Range<Int> {
            values += text.utf8
            return (values.count - text.utf8.count)..<values.count
        }
        var parameters = EventParameters()
        parameters.uniqueID = add("run/1")
        parameters.scriptName = add(script)
        parameters.hostName = add(host)
        parameters.fileName = add("Invoices")
        parameters.stopTime = add("later")
        parameters.notes = add(notes)
        parameters.startedAt = startedAt
        parameters.stoppedAt = startedAt.advanced(byMicroseconds: 200_000_000)
        var bytes: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array("planox2".utf8),
            writtenBy: Array("w".utf8), hash: SHA256(), to: &bytes)
        return bytes
    }

    /// After a successful read of these records, which have the sequences 1, 2, ….
    static func context(_ records: [[UInt8]]) throws -> NoticeContext {
        var context = NoticeContext()
        context.isComplete = true
        for (offset, bytes) in records.enumerated() {
            let sequence = Sequence(UInt64(offset + 1))
            let view = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
            context.runs[sequence] = RunRecord(view, in: bytes.span, sequence: sequence)
        }
        return context
    }

    /// Run 1 caused it, and run 2 ended it if it has recovered.
    static func item(
        _ problem: ScriptProblem = .failing, news: IncidentNotice.News = .opened,
        ending: IncidentEnding? = nil, subject: UInt64 = 1, includesNotes: Bool = false,
        change: (inout IncidentCause) -> Void = { _ in }
    ) -> IncidentNotice.Item {
        var cause = IncidentCause(run: Sequence(1))
        if problem == .overdue { cause.dueAt = start }
        change(&cause)
        var incident = Incident(
            id: subject, key: IncidentKey(monitor: 1, problem: problem, subject: subject),
            monitorName: "nightly", cause: cause,
            openedAt: start.advanced(byMicroseconds: 300_000_000))
        if let ending {
            incident.closure = Incident.Closure(
                time: start.advanced(byMicroseconds: 600_000_000), ending: ending,
                run: ending == .recovered ? Sequence(2) : nil)
        }
        return IncidentNotice.Item(news, incident, includesNotes: includesNotes, isOfHost: false)
    }

    static func order(_ items: [IncidentNotice.Item], to recipient: String = "a@b.c") -> MailOrder {
        MailOrder(recipient: recipient, subject: .incidents(IncidentNotice(sender: "", items)))
    }

    static func mail(
        _ id: UInt64, _ items: [IncidentNotice.Item], to recipient: String = "a@b.c"
    ) -> OwedMail {
        OwedMail(id: id, order: order(items, to: recipient), owedAt: start, dueAt: start)
    }

    static func moment(seconds: Int) -> Moment {
        Moment(
            now: Instant(nanoseconds: UInt64(1_000 + seconds) * 1_000_000_000),
            wall: start.advanced(byMicroseconds: seconds * 1_000_000))
    }
}
