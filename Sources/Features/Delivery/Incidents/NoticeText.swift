import Bytes
import Monitoring
import Records

/// A notice as people get it: as a mail, or as entries of a chat message.
struct NoticeText {
    let notice: IncidentNotice
    let items: [IncidentText]
    /// One for each job.
    private let entries: [IncidentText]
    /// Where the web console is.
    private let console: String?

    init(_ notice: IncidentNotice, _ context: NoticeContext, console: String?) {
        self.notice = notice
        self.console = console
        items = notice.items.map { IncidentText($0, context) }
        entries = IncidentText.entries(of: items)
    }

    /// Such as "web1: 12 jobs did not run; Recovered: sync on web1".
    var subject: String {
        var groups: [(predicate: String, items: [IncidentText])] = []
        let open = Set(items.lazy.filter { $0.incident.closure == nil }.map(\.incident.key))
        // The subject leaves out a closed incident if the same problem is open again.
        for item in entries where item.incident.closure == nil || !open.contains(item.incident.key)
        {
            let index: Int = groups.firstIndex { $0.predicate == item.predicate } ?? groups.count
            if index == groups.count { groups.append((item.predicate, [])) }
            groups[index].items.append(item)
        }
        let parts: [String] = groups.map { (predicate, items) -> String in
            guard items.count > 1 else { return items[0].title }
            let host: String? = items.allSatisfy { $0.host == items[0].host } ? items[0].host : nil
            return (items.allSatisfy { $0.item.news == .reminder } ? "Reminder: " : "")
                + (host.map { "\($0): " } ?? "") + "\(items.count) jobs \(predicate)"
        }
        let further: UInt32 = notice.furtherOpen + notice.furtherClosed
        return parts.joined(separator: "; ")
            + (further > 0 ? ", and \(Counted.text(Int(further), "more incident"))" : "")
    }

    /// Counts the incidents from this entry on, with those that the notice only counts.
    private func counts(from offset: Int) -> (open: Int, closed: Int) {
        let rest = entries.dropFirst(offset).flatMap(\.incidents)
        let open: Int = rest.count { $0.closure == nil }
        return (open + Int(notice.furtherOpen), rest.count - open + Int(notice.furtherClosed))
    }

    /// A field that counts the incidents after the first `count`; nil if there are none.
    private func omitted(after count: Int) -> ChatEntry.Field? {
        let (open, closed): (Int, Int) = counts(from: count)
        guard open + closed > 0 else { return nil }
        return ChatEntry.Field(
            name: "Not listed here",
            value: "\(Counted.text(open, "open incident")), \(closed) ended")
    }

    // MARK: Links

    var monitorsURL: String? { console.map { "\($0)#/monitors" } }

    func url(of run: RunRecord?) -> String? {
        guard let console, let run else { return nil }
        return MailText.link(toEvent: run.uniqueID, console: console)
    }

    private func runLink(_ item: IncidentText) -> ChatEntry.Link? {
        let isLastRun: Bool = item.item.incident.key.problem == .overdue && item.closing == nil
        return url(of: item.closing ?? item.cause).map {
            ChatEntry.Link(label: isLastRun ? "Open the last run" : "Open the run", url: $0)
        }
    }

    private var monitorsLink: ChatEntry.Link? {
        monitorsURL.map { ChatEntry.Link(label: "Open the monitors", url: $0) }
    }

    // MARK: Mail

    var mailBody: String {
        var paragraphs: [[String]] = entries.map { (item: IncidentText) -> [String] in
            let fields: [String] = item.fields.flatMap { (field: ChatEntry.Field) -> [String] in
                let lines =
                    field.name == "Notes" ? field.value.split(whereSeparator: \.isNewline) : []
                return lines.count > 1
                    ? ["  Notes:"] + lines.map { "  | \($0)" } : ["  \(field.name): \(field.value)"]
            }
            return [item.title] + fields
                + (runLink(item).map { ["  \($0.label): \($0.url)"] } ?? [])
        }
        if let field = omitted(after: entries.count) {
            paragraphs.append(["\(field.name): \(field.value)"])
        }
        if let link = monitorsLink { paragraphs.append(["\(link.label): \(link.url)"]) }
        return paragraphs.map { (lines: [String]) -> String in
            lines.map { MailText.oneLine($0) + "\n" }.joined()
        }.joined(separator: "\n")
    }

    // MARK: Chat

    var separateChatEntries: [ChatEntry] {
        entries.map { $0.chatEntry(links: [runLink($0), monitorsLink]) }
    }

    /// A summary has a heading, and as many jobs as then fit into one message.
    var chatEntries: [ChatEntry] {
        guard omitted(after: 1) != nil else { return separateChatEntries }
        let listed: ArraySlice<IncidentText> = entries.prefix(ChatEntry.limit - 1)
        var heading = ChatEntry(
            title: subject, fields: omitted(after: listed.count).map { [$0] } ?? [],
            links: [monitorsLink])
        heading.isHeading = true
        heading.tone = listed[0].tone
        return [heading] + listed.map { $0.chatEntry(links: [runLink($0)]) }
    }
}
