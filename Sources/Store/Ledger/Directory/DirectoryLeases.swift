import BugZoo
package import Records

// Invariants:
// - a held lease passes to another holder only after an entry has released it
// - a change counts only for the row that it was made for, and its position only in its round
//
// A recreated or rewound sink inherits no position. A reset or restore of a subscription counts as
// its creation.

extension MailBook {
    package var leaseRecord: LeaseRecord {
        LeaseRecord(
            subject: .mail, generation: .permanent, termNanoseconds: LeaseTerm.mailNanoseconds,
            holder: lease?.gateway ?? Identifier(high: 0, low: 0), until: lease?.until ?? .absent)
    }
}

extension Directory {
    /// nil if the subject does not exist.
    package func lease(of subject: LeaseSubject) -> LeaseRecord? {
        switch subject {
        case .mail: mail.leaseRecord
        case .subscription(let id): subscription(id)?.lease
        case .chat(let name): mail.isInUse(target: name) ? mail.leaseRecord(ofTarget: name) : nil
        case .monitors:
            monitors.monitors.isEmpty && monitors.holder == nil ? nil : monitors.leaseRecord
        case .copy(let destination): copies.row(at: destination)?.lease
        }
    }

    /// The leases that nobody else may claim at `time`, in the same order on every node.
    package func heldLeases(at time: Timestamp) -> [LeaseRecord] {
        var held: [LeaseRecord] = [mail.leaseRecord].filter { $0.until > time }
        for row in subscriptionTable.rows(in: .leased) where row.readUntil > time {
            held.append(row.lease)
        }
        held += mail.targetLeases.map { mail.leaseRecord(ofTarget: $0.name) }
        if monitors.holder != nil { held.append(monitors.leaseRecord) }
        return held + copies.rows.filter { $0.holder != nil }.map(\.lease)
    }

    private mutating func store(_ record: LeaseRecord) {
        switch record.subject {
        case .mail:
            mail.lease =
                record.until == .absent
                ? nil : MailLease(gateway: record.holder, until: record.until)
        case .chat(let name): mail.store(record, ofTarget: name)
        case .monitors: monitors.holder = record.until == .absent ? nil : record.holder
        case .copy(let destination):
            copies.setHolder(record.until == .absent ? nil : record.holder, of: destination)
        case .subscription(let id):
            subscriptionTable.update(id) { row in
                row.reader = record.holder
                row.readUntil = record.until
                row.position = record.position
            }
        }
    }

    /// Whether a change would alter anything at `time`. If not, it need not go into the log.
    package func isNews(_ change: LeaseChange, at time: Timestamp) -> Bool {
        guard let record = lease(of: change.subject) else { return false }
        if PlantedBug.renewalsLogged.isPlanted { return true }
        return record.applying(change, at: time) != record
    }

    mutating func note(_ change: LeaseChange, at time: Timestamp) {
        guard let record = lease(of: change.subject) else { return }
        store(record.applying(change, at: time))
        if change.subject == .monitors, record.until != .absent, monitors.holder == nil {
            monitors.unjudged.noteEvaluation(at: time)
        }
    }
}

extension LeaseRecord {
    fileprivate func applying(_ change: LeaseChange, at time: Timestamp) -> LeaseRecord {
        var result: LeaseRecord = self
        if PlantedBug.positionIgnoresGeneration.isPlanted, change.generation != generation {
            result.position = max(position, change.position)
        }
        guard change.generation.createdAt == generation.createdAt else { return result }
        if change.action == .acknowledge {
            result.position = max(position, change.position)
            return result
        }
        guard change.holder == holder else {
            // A new holder starts where the log says.
            if change.action == .hold, until <= time {
                result.holder = change.holder
                result.until = .untilReleased
            }
            return result
        }
        result.until = change.action == .hold ? .untilReleased : .absent
        if change.generation == generation { result.position = max(position, change.position) }
        return result
    }
}
