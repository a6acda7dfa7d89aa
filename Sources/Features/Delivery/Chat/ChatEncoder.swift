import Bytes
package import HTTPWire
import JSON
package import Ledger
package import Records

extension Sink.Kind {
    /// From the end of one request to the start of the next.
    ///
    /// Slack allows a webhook one message a second. A Teams workflow may post 25 cards in 300
    /// seconds, and does not tell the sender when it is throttled. ntfy's default is a request in
    /// 5 seconds, and PagerDuty takes about 120 a minute.
    package var pacingNanoseconds: UInt64 {
        switch self {
        case .slack: 1_000_000_000
        case .teams: 12_000_000_000
        case .ntfy: 5_000_000_000
        case .pagerduty: 500_000_000
        case .webhook, .splunk, .otlp, .syslog, .json: 0
        }
    }
}

/// Requests to receivers whose URL is a secret: Slack, Teams, ntfy, PagerDuty and plain JSON webhooks.
package enum ChatEncoder {
    private static let contentType: String = "Content-Type: application/json"

    /// The first of `alerts` that fit into one request: at least one. A summary of incidents goes alone.
    static func batch(_ alerts: [OwedMail], kind: Sink.Kind) -> [OwedMail] {
        let limit = kind == .json || kind == .pagerduty ? 1 : ChatEntry.limit
        let singles: ArraySlice<OwedMail> = alerts.prefix(limit)
            .prefix { $0.order.findings == nil && ($0.notice?.items.count ?? 1) == 1 }
        return Array(singles.isEmpty ? alerts.prefix(1) : singles)
    }

    /// The request for a `batch` to one target. `console`: where the web console is. `time`: of this
    /// attempt.
    package static func request(
        _ alerts: [OwedMail], kind: Sink.Kind, _ secret: SinkSecret, cluster: Identifier,
        console: String?, context: NoticeContext, at time: Timestamp
    ) -> SinkRequest {
        let key = alerts.first.map { dedupKey(of: $0, cluster: cluster) }
        if let key, alerts[0].order.resolves { return PagerDutyEncoder.resolve(key: key, secret) }
        var entries: [ChatEntry] = []
        for subject in kind == .ntfy ? newestSubjects(of: alerts) : alerts.map(\.order.subject) {
            switch subject {
            case .alert(let event) where kind == .json:
                let id: String = "alert_\(cluster)_\(alerts[0].id)"
                let body: [UInt8] = object(event, id: id, cluster: cluster, console: console)
                return WebhookEncoder.request(
                    body, id: id, contentType: contentType, secret, at: time)
            case .incidents(let notice) where kind == .json:
                let id: String = "incidents_\(cluster)_\(alerts[0].id)"
                let body: [UInt8] = NoticeJSON.object(
                    NoticeText(notice, context, console: console), id: id, cluster: cluster)
                return WebhookEncoder.request(
                    body, id: id, contentType: contentType, secret, at: time)
            case .alert(let event): entries.append(ChatEntry(event, console: console))
            case .incidents(let notice):
                let text = NoticeText(notice, context, console: console)
                entries += alerts.count > 1 ? text.separateChatEntries : text.chatEntries
            case .findings(let notice) where kind == .json:
                let id = "incidents_\(cluster)_\(alerts[0].id)"
                let body = FindingNoticeText(notice, console: console).object(
                    id: id, cluster: cluster)
                return WebhookEncoder.request(
                    body, id: id, contentType: contentType, secret, at: time)
            case .findings(let notice):
                entries += FindingNoticeText(notice, context, console: console).chatEntries(
                    for: kind)
            case .welcome: break
            }
        }
        return message(entries, kind: kind, secret, key: key)
    }

    /// A notification has one title and one priority, so it tells only the newest state of each job.
    private static func newestSubjects(of batch: [OwedMail]) -> [MailSubject] {
        guard batch.count > 1 else { return batch.map(\.order.subject) }
        var items: [IncidentNotice.Item] = []
        for item in batch.filter(\.order.isOfIncidents).flatMap(\.incidentItems) {
            let offset = items.firstIndex { $0.incident.key == item.incident.key }
            let earlier = offset.map { items.remove(at: $0) }
            items.append(earlier.map(item.replacing) ?? item)
        }
        let others = batch.filter { !$0.order.isOfIncidents }.map(\.order.subject)
        return others + (items.isEmpty ? [] : [.incidents(IncidentNotice(sender: "", items))])
    }

    /// All messages about one incident share it. Any other has its own, the same in each attempt.
    private static func dedupKey(of mail: OwedMail, cluster: Identifier) -> String {
        if let key = mail.order.findings?.items[0].finding.key {
            return "incident_\(cluster)_\(FindingNoticeText.id(of: key))"
        }
        guard let item = mail.notice?.items[0], !item.news.isOfMonitor else {
            return "alert_\(cluster)_\(mail.id)"
        }
        return "incident_\(cluster)_\(item.incident.id)"
    }

    /// The request of a sink whose messages are for people.
    static func request(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ facts: inout EventFacts, kind: Sink.Kind,
        _ secret: SinkSecret, cluster: Identifier
    ) -> SinkRequest {
        var entries: [ChatEntry] = []
        for line in lines {
            facts.read(line, of: rows)
            entries.append(ChatEntry(facts, rows))
        }
        let key = WebhookEncoder.id(rows, lines, cluster: cluster)
        return message(entries, kind: kind, secret, key: key)
    }

    /// The request of a JSON sink: a row, or an array of them.
    static func request(
        _ rows: Span<UInt8>, _ lines: [Range<Int>], _ secret: SinkSecret, isBatch: Bool,
        cluster: Identifier, at time: Timestamp
    ) -> SinkRequest {
        var body: [UInt8] = isBatch ? [UInt8(ascii: "[")] : []
        for line in lines {
            if line.lowerBound > 0 { body.append(UInt8(ascii: ",")) }
            body.append(rows.extracting(line))
        }
        if isBatch { body.append(UInt8(ascii: "]")) }
        let id: String = WebhookEncoder.id(rows, lines, cluster: cluster)
        return WebhookEncoder.request(body, id: id, contentType: contentType, secret, at: time)
    }

    /// Interprets the response to an alert. A `Retry-After` that is a date counts from `time`,
    /// unless the response has its own.
    package static func outcome(
        _ head: HTTPResponseHead, _ body: [UInt8], kind: Sink.Kind, at time: Timestamp
    ) -> SinkOutcome {
        outcome(head, body, kind: kind).waiting(forDateIn: head, at: time)
    }

    /// Whether the response blames the messages of the request, so that others may succeed.
    package static func isRefusal(_ head: HTTPResponseHead) -> Bool {
        if case .refused = SinkOutcome(head) { true } else { false }
    }

    static func outcome(
        _ head: HTTPResponseHead, _ body: [UInt8], kind: Sink.Kind
    ) -> SinkOutcome {
        switch kind {
        case .slack: SlackEncoder.outcome(head, body)
        case .teams: TeamsEncoder.outcome(head, body)
        case .ntfy: NtfyEncoder.outcome(head, body)
        case .pagerduty: PagerDutyEncoder.outcome(head, body)
        default: ignoredPing(head, body) ?? SinkOutcome(head)
        }
    }

    /// healthchecks.io answers 200 also to a request that it ignores, if the URL has a check's UUID.
    private static func ignoredPing(_ head: HTTPResponseHead, _ body: [UInt8]) -> SinkOutcome? {
        guard head.status == 200 else { return nil }
        if body.starts(with: "OK (not found)".utf8) {
            return .paused("HTTP 200, but Healthchecks has no such check")
        }
        return body.starts(with: "OK (rate limited)".utf8)
            ? .later("HTTP 200, but over Healthchecks' rate limit", seconds: 60) : nil
    }

    /// `key`: by it PagerDuty recognizes a repetition.
    private static func message(
        _ entries: [ChatEntry], kind: Sink.Kind, _ secret: SinkSecret, key: String? = nil
    ) -> SinkRequest {
        if kind == .ntfy { return NtfyEncoder.request(entries, secret) }
        if kind == .pagerduty, let entry = entries.first {
            return PagerDutyEncoder.trigger(entry, key: key, secret)
        }
        return SinkRequest(
            headers: secret.headers(addedTo: [contentType]),
            body: kind == .slack ? SlackEncoder.body(entries) : TeamsEncoder.body(entries))
    }

    /// It has no member `text`: a chat service would read that as markup.
    private static func object(
        _ event: AlertedEvent, id: String, cluster: Identifier, console: String?
    ) -> [UInt8] {
        JSONObject([
            "id": id, "alert": event.rule, "unique_id": event.uniqueID,
            "script_name": event.scriptName, "host_name": event.hostName,
            "start_time": event.startTime,
            "stop_time": event.stopTime.isEmpty ? nil : event.stopTime,
            "application": event.application, "sequence": event.sequence.value,
            "revision": event.revision.value, "daybook_log": "\(cluster)",
            "url": console.map { MailText.link(to: event, console: $0) },
        ]).jsonBytes
    }
}
