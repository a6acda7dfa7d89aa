import Bytes
package import Records

/// Something that sends to a target.
package struct TargetUse: Equatable, Sendable {
    /// Such as "monitor NAME", "sink NAME" or "alert rules".
    package let label: String
    /// The application that its messages are about; nil for all.
    package let owner: String?

    package init(_ label: String, owner: String? = nil) {
        self.label = label
        self.owner = owner
    }
}

/// The stored targets, and the last delivery to each target, whether stored or a file.
package struct TargetBook: Equatable, Sendable {
    /// Stored targets of a cluster. One more is refused.
    package static let limit: Int = 500
    /// Beyond this many the oldest delivery is forgotten.
    private static let deliveryLimit: Int = 2 * limit
    private static let sectionTag: UInt8 = StateSection.targets.rawValue

    package struct Delivery: Equatable, Sendable {
        package let outcome: TargetOutcome
        package let time: Timestamp
    }

    /// In the order of their names.
    package private(set) var rows: [TargetRow] = []
    /// The id of the newest secret's key, which new secrets must use. nil without rows.
    package private(set) var keyID: UInt64?
    /// Oldest first, one for each name.
    private var deliveries: [Delivery] = []

    package init() {}

    package func row(named name: String) -> TargetRow? { rows.first { $0.name == name } }

    package func lastDelivery(to name: String) -> Delivery? {
        deliveries.last { $0.outcome.name == name }
    }

    /// The last attempt to send any mail; nil if there was none with the present settings.
    package var lastMail: Delivery? {
        guard lastDelivery(to: TargetOutcome.mailServerName) != nil else { return nil }
        let names = [TargetOutcome.mailServerName, TargetOutcome.refusedMailName]
        return deliveries.last { names.contains($0.outcome.name) }
    }

    /// The last deliveries that failed.
    package var failures: [TargetOutcome] { deliveries.map(\.outcome).filter { $0.error != nil } }

    mutating func apply(_ change: TargetChange) {
        rows.removeAll { $0.name == change.name }
        forgetDelivery(to: change.name)
        if let row = change.row {
            rows.insert(row, at: rows.partitionPoint { $0.name < row.name })
            keyID = row.secret.keyID
        }
        if rows.isEmpty { keyID = nil }
    }

    mutating func note(_ outcome: TargetOutcome, at time: Timestamp) {
        forgetDelivery(to: outcome.name)
        if deliveries.count >= Self.deliveryLimit { deliveries.removeFirst() }
        deliveries.append(Delivery(outcome: outcome, time: time))
    }

    mutating func forgetDelivery(to name: String) {
        deliveries.removeAll { $0.outcome.name == name }
    }

    // MARK: The state table and the way to gateways

    func appendSection(to bytes: inout [UInt8]) {
        guard !rows.isEmpty || !deliveries.isEmpty else { return }
        bytes.append(Self.sectionTag)
        bytes.append(littleEndian: UInt32(rows.count))
        for row in rows { row.append(to: &bytes) }
        if let keyID { bytes.append(littleEndian: keyID) }
        bytes.append(littleEndian: UInt32(deliveries.count))
        for delivery in deliveries {
            delivery.outcome.append(to: &bytes)
            bytes.append(littleEndian: delivery.time.microseconds)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.sectionTag else { return }
        _ = try cursor.take(1)
        rows = try cursor.list(bytes, TargetRow.init)
        if !rows.isEmpty { keyID = try cursor.integer(bytes, as: UInt64.self) }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let outcome = try TargetOutcome(&cursor, bytes)
            deliveries.append(Delivery(outcome: outcome, time: try cursor.time(bytes)))
        }
    }
}

extension Directory {
    /// The ids whose data compactions keep, in ascending order: users, and the stored secrets.
    package var subjects: [UserID] {
        let secrets =
            targets.rows.map(\.secret)
            + [provider?.secret, mailServer?.login?.password].compactMap(\.self)
        return (users.map(\.id) + secrets.compactMap(\.subject)).sorted()
    }

    func losesSecret(by change: DirectoryChange) -> Bool {
        switch change {
        case .target(let change): targets.row(named: change.name) != nil
        case .setProvider(let new, _): provider != nil && provider?.secret != new?.secret
        case .setMailServer(let new): mailServer?.login != nil && mailServer?.login != new?.login
        default: false
        }
    }

    /// The uses of each target, by the target's name.
    package var targetUses: [String: [TargetUse]] {
        var uses: [String: [TargetUse]] = [:]
        func add(_ label: String, of owner: String? = nil, to recipients: [String]) {
            for name in Set(recipients.compactMap { ChatTarget($0)?.name }) {
                uses[name, default: []].append(TargetUse(label, owner: owner))
            }
        }
        for row in monitors.monitors {
            add(
                "monitor \(row.name)", of: row.definition.rule.owner,
                to: row.definition.delivery.targets)
        }
        add("the setting notify", to: findings.notify ?? [])
        add("alert rules", to: mail.rules.alerts.flatMap(\.recipients))
        for row in sinks where row.sink?.kind.hasSecretURL == true {
            uses[row.name, default: []].append(TargetUse("sink \(row.name)"))
        }
        return uses
    }

    /// The mail addresses that get alerts. Each counts as a target.
    package var alertedAddresses: Set<String> {
        let all =
            monitors.monitors.flatMap(\.definition.delivery.targets) + (findings.notify ?? [])
            + mail.rules.alerts.flatMap(\.recipients)
        return Set(all.filter { ChatTarget($0) == nil })
    }

    func validate(_ change: TargetChange) throws(DirectoryObjection) {
        let existing = targets.row(named: change.name)
        switch change {
        case .create(let row):
            guard existing == nil else { throw .exists }
            guard targets.rows.count < TargetBook.limit else { throw .full }
            guard secretKeyID ?? row.secret.keyID == row.secret.keyID else { throw .otherKey }
        case .update(let row, let isNewKey):
            guard existing?.kind == row.kind else { throw .unknownTarget }
            guard isNewKey || targets.keyID == row.secret.keyID else { throw .otherKey }
        case .delete(let name):
            guard existing != nil else { throw .unknownTarget }
            guard targetUses[name] == nil else { throw .inUse }
        }
    }
}
