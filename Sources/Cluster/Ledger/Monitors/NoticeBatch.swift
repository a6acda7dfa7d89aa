import Records

/// Collects what one entry says about incidents into one message for each target.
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
        return routes.map { route in
            MailOrder(
                recipient: route.target,
                subject: .incidents(IncidentNotice(sender: route.sender, items[route] ?? [])))
        }
    }
}
