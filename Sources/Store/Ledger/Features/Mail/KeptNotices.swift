import Bytes
import Records

// Messages about incidents among the owed mail: their order, and their part of the state table.

extension MailBook {
    /// The messages about incidents that may be sent once they are due: each recipient's first,
    /// and those that were set aside. `held` ones wait for the end of a mute, and block no other.
    package func nextNotices(held: Set<UInt64>) -> [OwedMail] {
        var recipients: Set<String> = []
        return owed.filter {
            $0.order.isOfIncidents && !held.contains($0.id)
                && ($0.isSetAside || recipients.insert($0.order.recipient).inserted)
        }
    }

    /// Ends the pauses of these messages about incidents or findings.
    mutating func retryNotices(at time: Timestamp, where isIncluded: (OwedMail) -> Bool) {
        guard keepsNotices else { return }
        for offset in owed.indices
        where owed[offset].dueAt > time
            && (owed[offset].order.isOfIncidents || owed[offset].order.findings != nil)
            && isIncluded(owed[offset])
        {
            owed[offset].dueAt = time
        }
    }

    /// Keeps the messages whose monitors name their recipient, and lets the others expire.
    mutating func keepNotices(of monitors: MonitorBook) {
        guard keepsNotices else { return }
        for offset in owed.indices where owed[offset].order.isOfIncidents {
            owed[offset].isKept = Self.isWanted(owed[offset], by: monitors)
        }
    }

    private static func isWanted(_ message: OwedMail, by monitors: MonitorBook) -> Bool {
        message.incidentItems.contains {
            monitors.monitor($0.incident.key.monitor)?.definition.delivery.targets
                .contains(message.order.recipient) == true
        }
    }

    /// Updates the `NoticeQueue` of each of `recipients`, and of each recipient of `orders`.
    mutating func updateQueues(
        of recipients: [String] = [], adding orders: [MailOrder], _ monitors: MonitorBook,
        at time: Timestamp
    ) {
        var names: Set<String> = []
        let ordered = (orders.map(\.recipient) + recipients).filter { names.insert($0).inserted }
        guard !ordered.isEmpty else { return }
        var news: [String: [IncidentNotice]] = [:]
        for order in orders {
            guard case .incidents(let notice) = order.subject else { continue }
            news[order.recipient, default: []].append(notice)
        }
        let waiting = owed.filter(\.order.isOfIncidents)
        let queues = Dictionary(grouping: waiting, by: \.order.recipient)
        removeOwed { $0.order.isOfIncidents && names.contains($0.order.recipient) }
        for recipient in ordered {
            var queue = NoticeQueue(
                queues[recipient] ?? [], to: recipient, mailCount: mailCount,
                isCrowded: waiting.count >= NoticeLimits.total, at: time)
            queue.update(adding: news[recipient] ?? [])
            store(queue, monitors)
            guard queue.hasDropped else { continue }
            let reason = "too many events wait for \(recipient): ended incidents are left out"
            notify(.dropped, at: time, reason: reason) { $0.recipient = recipient }
        }
        owed.sort { $0.id < $1.id }
    }

    private mutating func store(_ queue: NoticeQueue, _ monitors: MonitorBook) {
        var messages = queue.messages
        for old in queue.replaced where old.isReported {
            let place = notifications.lastIndex { $0.mail == old.id }
            // The pause and the notification belong to the recipient, so its next message inherits them.
            guard !old.isSetAside, let next = messages.firstIndex(where: { !$0.isSetAside }),
                !messages[next].isReported
            else {
                if let place { notifications.remove(at: place) }
                continue
            }
            messages[next].isReported = true
            messages[next].attempts = old.attempts
            messages[next].dueAt = old.dueAt
            if let place { notifications[place].mail = messages[next].id }
        }
        mailCount = queue.mailCount
        for var message in messages {
            message.isKept = Self.isWanted(message, by: monitors)
            addOwed(message)
        }
    }

    // MARK: The state table and the way to gateways

    func appendNoticeSection(to bytes: inout [UInt8]) {
        guard keepsNotices else { return }
        bytes.append(StateSection.notices.rawValue)
        for message in owed where message.order.isOfIncidents {
            let unlisted = message.notice?.unlisted ?? []
            bytes += [message.isKept ? 1 : 0, message.isSetAside ? 1 : 0]
            bytes.append(littleEndian: UInt32(unlisted.count))
            for item in unlisted { item.append(to: &bytes) }
        }
    }

    mutating func readNoticeSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == StateSection.notices.rawValue
        else { return }
        _ = try cursor.take(1)
        keepsNotices = true
        for offset in owed.indices where owed[offset].order.isOfIncidents {
            guard var notice = owed[offset].notice else { continue }
            owed[offset].isKept = try cursor.flag(bytes)
            owed[offset].isSetAside = try cursor.flag(bytes)
            notice.unlisted = try cursor.list(bytes, IncidentNotice.Item.init)
            owed[offset].order = MailOrder(
                recipient: owed[offset].order.recipient, subject: .incidents(notice))
        }
    }
}
