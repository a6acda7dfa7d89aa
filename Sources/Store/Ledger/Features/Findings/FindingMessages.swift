import Records

// Invariants:
// - at most one message about findings waits for each recipient, so none overtakes another
// - a message that leaves the queue undelivered is made again

/// Keeps the queue of messages in step with the `FindingBook`.
enum FindingMessages {
    /// Applies what `reports` say about findings. Their messages must still be in the queue.
    static func note(_ reports: [MailReport], in directory: inout Directory, at time: Timestamp) {
        for report in reports {
            switch report {
            case .finding(let report):
                let recipients = FindingAudience(directory).recipients
                directory.findings.apply(report, recipients: recipients, at: time)
            case .delivered(let id):
                guard let order = directory.mail.owed(id)?.order, let notice = order.findings
                else { continue }
                directory.findings.noteDelivery(of: notice, to: order.recipient)
            default: break
            }
        }
    }

    /// Queues the next message for each recipient that lacks news.
    static func queue(
        after change: DirectoryChange, in directory: inout Directory, at time: Timestamp
    ) {
        guard !directory.findings.rows.isEmpty else { return }
        switch change {
        case .mail(.reports), .monitor, .notify, .deleteApplication: break
        case .target(let change): directory.findings.forgetDeliveries(to: change.name)
        default: return
        }
        let audience = FindingAudience(directory)
        directory.findings.keep(audience.recipients)
        var due = audience.recipients.compactMap { recipient in
            FindingNotice(
                directory.findings.due(to: recipient), to: recipient, sender: audience.sender
            )
            .map { MailOrder(recipient: recipient, subject: .findings($0)) }
        }
        for mail in directory.mail.owed where mail.order.findings != nil {
            let endsOpenProblem = mail.order.findings?.items.contains {
                $0.endedAt != nil && directory.findings.openRow($0.finding.key) != nil
            }
            // An outdated message that is not late is probably on its way, and the news follows it.
            if let next = due.firstIndex(where: { $0.recipient == mail.order.recipient }),
                due[next] == mail.order || !mail.isReported && endsOpenProblem == false
            {
                due.remove(at: next)
            } else {
                directory.mail.removeOwed { $0.id == mail.id }
                directory.mail.notifications.removeAll { $0.mail == mail.id }
            }
        }
        for order in due where directory.mail.overflow(of: order) == nil {
            directory.mail.owe(order, at: time)
        }
    }
}
