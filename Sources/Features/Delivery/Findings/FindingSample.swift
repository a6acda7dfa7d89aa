package import Diagnosis
import Ledger
package import Records

/// The findings of one gateway at one moment, and the limits of what it can see.
package struct FindingSample: Sendable {
    /// The time that a timer has to make up for a backup that it missed while the host was off.
    private static let catchUpMicroseconds: Int = 3_600_000_000

    /// The gravest first.
    package var findings: [Finding]
    /// Whether the gateway reaches a leader that serves.
    package var hasLeader: Bool
    /// The kinds that the gateway could overlook at present.
    package var uncertainKinds: Set<FindingKind> = []

    package init(_ findings: [Finding], hasLeader: Bool) {
        self.findings = findings
        self.hasLeader = hasLeader
    }

    /// Keeps the gateway's start from opening or ending a problem with backups.
    package mutating func allowForBackups(
        _ backups: BackupsView?, startedAt: Timestamp, now: Timestamp
    ) {
        guard let backups, backups.isWatched else { return }
        if !backups.hasBackup { uncertainKinds.insert(.backupMissing) }
        if backups.copies?.contains(where: { $0.ageSeconds == nil }) == true {
            uncertainKinds.insert(.copyLate)
        }
        guard
            (startedAt..<startedAt.advanced(byMicroseconds: Self.catchUpMicroseconds)).contains(now)
        else { return }
        for place in backups.destinations where place.lateAt ?? startedAt < startedAt {
            findings.removeAll { $0.kind == .backupLate && $0.subject == place.name }
            uncertainKinds.insert(.backupLate)
        }
    }

    /// The findings that deserve a message if they last, one for each key. Without a leader most
    /// things stand still, so only the causes count.
    var problems: [Finding] {
        var keys: Set<LastingFinding.Key> = []
        return findings.filter { finding in
            finding.kind?.isAdvice != true && !isExplained(finding.key)
                && (hasLeader || finding.severity == "critical" || finding.kind == .nodeSilent)
                && keys.insert(finding.key).inserted
        }
    }

    func contains(_ key: LastingFinding.Key) -> Bool { findings.contains { $0.key == key } }

    /// Whether the gateway would find this problem if it existed. A node that is down, for
    /// example, says nothing about its disk.
    func wouldShow(_ key: LastingFinding.Key, _ directory: Directory) -> Bool {
        guard hasLeader, !isExplained(key) else { return false }
        guard let kind = FindingKind(rawValue: key.kind) else { return true }
        // A replaced cluster does not say which of its nodes are down.
        if findings.contains(where: { $0.kind == .clusterReplaced }),
            kind.drawsClients || !key.node.isEmpty
        {
            return false
        }
        // A single host, and release 0.5.0, report a certificate without its node.
        if kind == .certificateRunsOut, key.node.isEmpty,
            findings.contains(where: { $0.kind == kind && $0.subject == key.subject })
        {
            return false
        }
        // A failing mail server hides the problems of single addresses and messages.
        if kind == .targetFailing || kind == .messageRefused, key.subject.contains("@"),
            findings.contains(where: \.isOfMailServer)
        {
            return false
        }
        let needsAllNodes = [.linkDown, .certificateRunsOut, .logKeysDiffer, .hostUnusable]
            .contains(kind)
        return !uncertainKinds.contains(kind) && !Self.awaitsDelivery(kind, key.subject, directory)
            && !findings.contains {
                $0.kind == .nodeSilent && (needsAllNodes || $0.node == key.node)
            }
    }

    /// New settings clear a failure, and a replaced message looks young. Only a delivery is proof.
    private static func awaitsDelivery(
        _ kind: FindingKind, _ subject: String, _ directory: Directory
    ) -> Bool {
        switch kind {
        case .targetFailing:
            directory.targets.lastDelivery(to: subject) == nil
                && directory.targetUses[subject] != nil
        case .mailFailing:
            subject.isEmpty && directory.mailServer != nil
                && directory.targets.lastDelivery(to: TargetOutcome.mailServerName) == nil
        case .mailStuck: directory.mail.owed.contains { $0.order.findings != nil }
        default: false
        }
    }

    private func isExplained(_ key: LastingFinding.Key) -> Bool {
        guard let kind = FindingKind(rawValue: key.kind) else { return false }
        return findings.contains { $0.explains(kind, node: key.node, subject: key.subject) }
    }
}

extension Finding {
    var key: LastingFinding.Key { .init(kind: name, node: node ?? "", subject: subject) }

    fileprivate var isOfMailServer: Bool { kind == .mailFailing && subject.isEmpty }

    /// A message to the failing target itself would end the finding or renew it, and cause another.
    /// But after a refusal that may concern only one mail, that message shows whether others pass.
    var excludedTarget: String {
        if isOfMailServer, !SMTPDialogue.isAboutRecipient(problem) { return LastingFinding.allMail }
        return kind == .targetFailing ? subject : ""
    }
}
