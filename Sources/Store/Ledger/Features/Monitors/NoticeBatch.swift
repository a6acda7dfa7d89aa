import Records

/// Collects what one entry says about incidents into one message for each target. PagerDuty
/// gets one for each incident.
struct NoticeBatch {
    private struct Route: Hashable {
        let target: String
        let sender: String
    }

    /// In the order of their first news.
    private var entries: [(item: IncidentNotice.Item, delivery: MonitorDelivery)] = []
    private var offsetsByID: [UInt64: Int] = [:]

    /// Later news of an incident replace the earlier ones.
    mutating func add(_ news: IncidentNotice.News, _ incident: Incident, of row: MonitorRow) {
        let offset: Int = offsetsByID[incident.id] ?? entries.count
        let wasOpened: Bool = offset < entries.count && entries[offset].item.news == .opened
        let rule: MonitorRule = row.definition.rule
        let item = IncidentNotice.Item(
            news == .closed && wasOpened ? .passed : news, incident,
            includesNotes: row.definition.delivery.includesNotes,
            isOfHost: rule.grouping == .host
                || rule.grouping == .script && incident.key.problem == .overdue)
        offsetsByID[incident.id] = offset
        if offset < entries.count {
            entries[offset].item = item
        } else {
            entries.append((item, row.definition.delivery))
        }
    }

    /// Tells only PagerDuty, which pages until then, that an incident has ended. `kept`: targets that
    /// are left out.
    mutating func resolve(_ incident: Incident, of row: MonitorRow, except kept: [String] = []) {
        guard incident.announcedAt != nil else { return }
        var row = row
        row.definition.delivery.targets.removeAll { !Self.isPager($0) || kept.contains($0) }
        add(.closed, incident, of: row)
    }

    private static func isPager(_ target: String) -> Bool { ChatTarget(target)?.kind == .pagerduty }

    mutating func add(_ news: IncidentNotice.News, about row: MonitorRow, at time: Timestamp) {
        let incident = Incident(
            id: 0, key: IncidentKey(monitor: row.id, problem: .failing, subject: 0),
            monitorName: row.name, cause: IncidentCause(run: nil), openedAt: time)
        add(news, incident, of: row)
    }

    var orders: [MailOrder] {
        var routes: [Route] = []
        var items: [Route: [IncidentNotice.Item]] = [:]
        for (item, delivery) in entries {
            for target in delivery.targets {
                let route = Route(
                    target: target, sender: ChatTarget(target) == nil ? delivery.sender : "")
                if items[route] == nil { routes.append(route) }
                items[route, default: []].append(item)
            }
        }
        return routes.flatMap { (route: Route) -> [MailOrder] in
            let all = items[route] ?? []
            let groups = Self.isPager(route.target) ? all.flatMap(Self.pages).map { [$0] } : [all]
            return groups.map {
                MailOrder(
                    recipient: route.target,
                    subject: .incidents(IncidentNotice(sender: route.sender, $0)))
            }
        }
    }

    /// An incident that has passed is triggered, and then resolved.
    private static func pages(_ item: IncidentNotice.Item) -> [IncidentNotice.Item] {
        guard item.news == .passed else { return [item] }
        let end = IncidentNotice.Item(
            .closed, item.incident, includesNotes: item.includesNotes, isOfHost: item.isOfHost)
        return [item, end]
    }
}
