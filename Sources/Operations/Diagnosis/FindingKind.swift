/// The findings that `GET /v1/cluster` can show. `cluster/monitoring/alerts.yml` covers each of them.
/// One that lasts is also sent as a message, unless it `isAdvice`.
package enum FindingKind: String, CaseIterable, Sendable {
    case noMajority = "no-majority"
    case noLeader = "no-leader"
    case leaderNotServing = "leader-not-serving"
    case leaderUnreached = "leader-unreached"
    case nodeSilent = "node-silent"
    case nodeCutOff = "node-cut-off"
    case nodeStalled = "node-stalled"
    case nodeTakingOver = "node-taking-over"
    case nodeLags = "node-lags"
    case linkDown = "link-down"
    case voterMissing = "voter-missing"
    case learnerWaiting = "learner-waiting"
    case hostUnusable = "host-unusable"
    case sharedNameIncomplete = "shared-name-incomplete"
    case hostExcluded = "host-excluded"
    case clusterReplaced = "cluster-replaced"
    case oldClusterRuns = "old-cluster-runs"
    case hostNotJoined = "host-not-joined"
    case volumeReplaced = "volume-replaced"
    case volumeTemporary = "volume-temporary"
    case httpsIncomplete = "https-incomplete"
    case settingsDiffer = "gateway-settings-differ"
    case diskWentBack = "disk-went-back"
    case damageUnmended = "damage-unmended"
    case damageUnderRepair = "damage-under-repair"
    case diskDamages = "disk-damages"
    case filesAltered = "files-altered"
    case eventsDiffered = "events-differed"
    case logDiverged = "log-diverged"
    case logSetAside = "log-set-aside"
    case witnessConflict = "witness-conflict"
    case witnessFailing = "witness-failing"
    case logKeyMissing = "log-key-missing"
    case logKeysDiffer = "log-keys-differ"
    case signingStalled = "signing-stalled"
    case diskFull = "disk-full"
    case roomNeeded = "room-needed"
    case diskFills = "disk-fills"
    case clockApart = "clock-apart"
    case logAhead = "log-ahead"
    case certificateRunsOut = "certificate-runs-out"
    case backupMissing = "backup-missing"
    case backupFailed = "backup-failed"
    case backupLate = "backup-late"
    case copyLate = "copy-late"
    case compactionFailed = "compaction-failed"
    case compactionHeldUp = "compaction-held-up"
    case retentionSuspended = "retention-suspended"
    case erasuresPending = "erasures-pending"
    case erasureUnfinished = "erasure-unfinished"
    case mailFailing = "mail-failing"
    case mailStuck = "mail-stuck"
    case notificationsUnread = "notifications-unread"
    case sinkSkipped = "sink-skipped"
    case sinkPaused = "sink-paused"
    case sinkFailing = "sink-failing"
    case sinkWaiting = "sink-waiting"
    case subscriptionOverdue = "subscription-overdue"
    case monitorUnevaluated = "monitor-unevaluated"
    case messageRefused = "message-refused"
    case targetFailing = "target-failing"
    case targetUnreadable = "target-unreadable"
    case signInFailing = "sign-in-failing"
    case tokensOfAbsentUsers = "tokens-of-absent-users"
    case revokedTokenTried = "revoked-token-tried"
    case eventsRefused = "events-refused"
    case senderUnknown = "sender-unknown"
    case gatewayLacksLibcurl = "gateway-lacks-libcurl"
    case releaseOlder = "release-older"
    case upgradeUnfinished = "upgrade-unfinished"
    case addressUnrecorded = "address-unrecorded"
    case settingDoubtful = "setting-doubtful"

    /// Whether events are refused, or data are at risk now.
    var isCritical: Bool {
        [
            .noMajority, .noLeader, .leaderNotServing, .leaderUnreached, .diskFull, .damageUnmended,
            .filesAltered, .eventsDiffered, .witnessConflict, .logDiverged, .hostExcluded,
            .clusterReplaced, .oldClusterRuns,
        ].contains(self)
    }

    /// Whether it only follows from the work that a rehearsal leaves out.
    var isUsualInRehearsal: Bool {
        [
            .sinkPaused, .sinkFailing, .sinkWaiting, .mailStuck, .monitorUnevaluated,
            .witnessFailing,
            .retentionSuspended, .targetFailing, .mailFailing, .messageRefused,
        ].contains(self)
    }

    /// Its section of docs/guides/runbooks.md.
    var runbook: String? {
        switch self {
        case .noMajority, .noLeader, .leaderNotServing: "no-events-are-taken"
        case .nodeSilent: "a-node-is-down"
        case .leaderUnreached, .nodeCutOff, .linkDown: "a-link-is-down"
        case .nodeStalled, .nodeTakingOver, .nodeLags: "a-node-lags"
        case .voterMissing, .learnerWaiting: "a-voter-is-missing"
        case .hostNotJoined, .volumeReplaced: "a-listed-host-has-an-empty-volume"
        case .hostUnusable, .sharedNameIncomplete: "clients-cannot-use-a-host"
        case .clusterReplaced, .oldClusterRuns: "an-old-cluster-still-runs"
        case .diskWentBack: "a-disk-was-set-back"
        case .damageUnmended, .damageUnderRepair, .diskDamages: "damaged-files"
        case .filesAltered: "altered-files"
        case .eventsDiffered, .logDiverged, .logSetAside: "a-node-had-other-events"
        case .witnessConflict: "the-log-conflicts-with-a-witness"
        case .witnessFailing: "a-witness-does-not-sign"
        case .logKeyMissing, .logKeysDiffer, .signingStalled: "checkpoints-are-not-signed"
        case .diskFull, .roomNeeded, .diskFills: "a-full-disk"
        case .clockApart, .logAhead: "a-wrong-clock"
        case .certificateRunsOut: "expired-certificates"
        case .backupMissing, .backupFailed, .backupLate: "a-backup-is-late"
        case .copyLate: "the-copy-is-late"
        case .compactionFailed: "a-compaction-does-not-complete"
        case .erasuresPending, .erasureUnfinished: "an-erasure-waits"
        case .mailFailing, .mailStuck: "mail-waits"
        case .notificationsUnread: "unread-notifications"
        case .sinkSkipped, .sinkPaused, .sinkFailing, .sinkWaiting: "a-sink-gets-no-events"
        case .subscriptionOverdue: "a-subscription-is-not-read"
        case .monitorUnevaluated: "monitors-are-not-evaluated"
        case .targetFailing, .messageRefused: "a-target-fails"
        case .eventsRefused, .senderUnknown: "clients-are-refused"
        case .targetUnreadable: "a-target-is-unreadable"
        case .retentionSuspended, .gatewayLacksLibcurl, .releaseOlder, .upgradeUnfinished,
            .addressUnrecorded, .settingDoubtful, .tokensOfAbsentUsers, .signInFailing,
            .revokedTokenTried, .hostExcluded, .settingsDiffer, .httpsIncomplete, .volumeTemporary,
            .compactionHeldUp:
            nil
        }
    }
}
