// A finding is sent to the administrator unless this file says otherwise.

extension FindingKind {
    /// Whether no message is sent: nothing is broken, or any stranger can cause it. A kind that quotes events, as
    /// `settingDoubtful` does, must be listed here: no erasure reaches a stored finding.
    package var isAdvice: Bool {
        [
            .notificationsUnread, .tokensOfAbsentUsers, .releaseOlder, .upgradeUnfinished,
            .addressUnrecorded, .settingDoubtful, .retentionSuspended, .revokedTokenTried,
            .settingsDiffer, .httpsIncomplete, .compactionHeldUp, .senderUnknown,
        ].contains(self)
    }

    /// Whether it can vanish when one server stops or restarts, so that its end proves no repair.
    package var isClearedByRestart: Bool {
        [
            .damageUnmended, .damageUnderRepair, .diskDamages, .filesAltered, .eventsDiffered,
            .diskFills,
        ].contains(self) || isOfOneGateway
    }

    /// Whether one gateway can have it while the others notice nothing.
    package var isOfOneGateway: Bool {
        [
            .witnessConflict, .witnessFailing, .signInFailing, .certificateRunsOut,
            .gatewayLacksLibcurl, .targetUnreadable, .mailFailing,
        ].contains(self)
    }

    /// Whether its advice brings hosts or clients to the cluster, which one that is replaced must not.
    package var drawsClients: Bool {
        [
            .noMajority, .noLeader, .leaderUnreached, .nodeSilent, .voterMissing, .learnerWaiting,
            .hostUnusable, .sharedNameIncomplete,
        ].contains(self)
    }

    /// The kinds that cause or replace this one.
    fileprivate var causes: [FindingKind] {
        switch self {
        case .diskFills, .roomNeeded: [.diskFull]
        case .nodeCutOff: [.diskWentBack, .logDiverged]
        case .nodeStalled: [.diskFull, .nodeCutOff, .diskWentBack, .logDiverged]
        case .nodeLags, .nodeTakingOver: [.nodeStalled] + Self.nodeStalled.causes
        case .learnerWaiting: [.nodeSilent]
        case .damageUnderRepair: [.damageUnmended]
        case .signingStalled, .erasuresPending: [.diskFull, .damageUnmended]
        case .backupMissing, .backupLate: [.backupFailed]
        case .mailStuck: [.targetFailing, .mailFailing]
        case .sinkFailing, .sinkWaiting: [.sinkPaused]
        case .witnessFailing: [.witnessConflict]
        default: []
        }
    }
}

extension Finding {
    package var kind: FindingKind? { FindingKind(rawValue: name) }

    /// Whether a message about this finding covers that one. An empty `node` or `subject` means none.
    package func explains(_ other: FindingKind, node: String, subject: String) -> Bool {
        kind.map(other.causes.contains) == true && (node.isEmpty || node == self.node)
            && (subject.isEmpty || subject == self.subject)
    }
}
