import Records

/// One node in the cluster's status.
package struct NodeView: StatusObject {
    package struct Peer: StatusObject {
        package var id: UInt64 = 0
        package var address: String = ""

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("id", &id)
            coder.member("address", &address)
        }
    }

    package struct SetAsideStore: StatusObject {
        package var path: String = ""
        /// `repair` or `restore`.
        package var cause: String = ""
        package var mayHoldErased: Bool = false

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("path", &path)
            coder.member("by", &cause)
            coder.member("may_hold_erased", &mayHoldErased)
        }
    }

    package static let emptyVolume: String = "empty"
    package static let foreignVolume: String = "other-cluster"

    package var id: UInt64 = 0
    /// Empty for a reader who may not see addresses.
    package var address: String = ""
    /// The gateway hears it.
    package var isReachable: Bool = false
    package var role: String = ""
    package var protocolVersion: UInt64?
    package var clockAheadMilliseconds: Int64?
    /// Peers that it reaches at another address than the log has.
    package var reachesElsewhere: [Peer] = []
    package var logAheadMilliseconds: UInt64?
    package var term: UInt64 = 0
    package var commit: UInt64 = 0
    package var applied: UInt64 = 0
    package var lastIndex: UInt64 = 0
    package var nextSequence: UInt64 = 0
    package var differedFrom: UInt64?
    package var alteredFrom: UInt64?
    package var alteration: String?
    package var contradictsLeader: Bool = false
    /// Nodes that this one refuses, because they have lost entries that they acknowledged.
    package var refusedDisks: [UInt64] = []
    package var setAside: [SetAsideStore] = []
    package var treeEvents: UInt64?
    package var signedEvents: UInt64?
    package var hasLogKey: Bool?
    package var logKeyID: String?
    package var unsignedSeconds: UInt64?
    package var isSigningStalled: Bool?
    package var retention: NodeRetentionView?
    package var storage: StorageView = .init()
    package var hears: [UInt64] = []
    package var doesNotHear: [UInt64] = []
    package var answersLeader: Bool?
    package var isStalled: Bool?
    package var noProgressMilliseconds: UInt64?
    package var uptimeMilliseconds: UInt64?
    /// `voter` or `learner`; nil while no node names the members.
    package var membership: String?
    /// The disk that the leader has on record; `.some(nil)` if it has none.
    package var incarnation: String??
    package var isDistrusted: Bool?
    /// The entries that its disk lacks; `.some(nil)` while the leader does not know its position.
    package var lagEntries: UInt64??
    /// The time since the gateway or a reachable node last heard this unreachable one.
    package var silentMilliseconds: UInt64?
    /// Whether the cluster promotes this learner by itself.
    package var isInvited: Bool = false
    /// The reason why the gateway's last attempt to reach the node failed.
    package var linkError: String?
    /// Whether a program answered that attempt, and TLS or the greeting failed.
    package var isLinkRefused: Bool = false
    /// `emptyVolume` or `foreignVolume`, if its listed host has answered that it lacks this node's store.
    package var volume: String?
    /// Whether a new cluster, which was restored from this one, has answered at its address.
    package var wasRestored: Bool = false
    /// The hosts of the cluster that this one was restored from, which have just connected to the node.
    /// The id is 0 for a gateway, and the address has no port.
    package var oldHosts: [Peer] = []
    package var restartObstacles: RestartObstacles = .init()
    /// The gateway's diagnosis, for other programs. Commands derive it from the other members.
    package var isPositionKnown: Bool?
    package var confirmedSequence: UInt64?
    package var summary: NodeSummary?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("id", &id)
        coder.member("address", &address)
        coder.member("reachable", &isReachable)
        coder.member("role", &role)
        coder.optional("protocol", &protocolVersion)
        coder.optional("clock_ahead_ms", &clockAheadMilliseconds)
        coder.member("reaches_elsewhere", &reachesElsewhere, unless: [])
        coder.optional("log_ahead_ms", &logAheadMilliseconds)
        coder.member("term", &term)
        coder.member("commit", &commit)
        coder.member("applied", &applied)
        coder.member("last_index", &lastIndex)
        coder.member("next_sequence", &nextSequence)
        coder.optional("differed_from", &differedFrom)
        coder.optional("altered_from", &alteredFrom)
        coder.optional("alteration", &alteration)
        coder.member("contradicts_leader", &contradictsLeader, unless: false)
        coder.member("refused_disks", &refusedDisks, unless: [])
        coder.member("set_aside", &setAside, unless: [])
        coder.optional("tree_events", &treeEvents)
        coder.optional("signed_events", &signedEvents)
        coder.optional("has_log_key", &hasLogKey)
        coder.optional("log_key_id", &logKeyID)
        coder.optional("unsigned_seconds", &unsignedSeconds)
        coder.optional("signing_stalled", &isSigningStalled)
        coder.optional("retention", &retention)
        storage.code(&coder)
        coder.member("hears", &hears)
        coder.member("does_not_hear", &doesNotHear)
        coder.optional("answers_leader", &answersLeader)
        coder.optional("stalled", &isStalled)
        coder.optional("no_progress_ms", &noProgressMilliseconds)
        coder.optional("uptime_ms", &uptimeMilliseconds)
        coder.optional("member", &membership)
        coder.optional("incarnation", &incarnation)
        coder.optional("disk_went_back", &isDistrusted)
        coder.optional("lag_entries", &lagEntries)
        coder.optional("silent_ms", &silentMilliseconds)
        coder.member("invited", &isInvited, unless: false)
        coder.optional("link_error", &linkError)
        coder.member("link_refused", &isLinkRefused, unless: false)
        coder.optional("volume", &volume)
        coder.member("restored_as_new_cluster", &wasRestored, unless: false)
        coder.member("old_hosts", &oldHosts, unless: [])
        coder.member("restart_obstacles", &restartObstacles, unless: RestartObstacles())
        coder.optional("position_known", &isPositionKnown)
        coder.optional("confirmed_sequence", &confirmedSequence)
        coder.optional("summary", &summary)
    }

    package var isVoter: Bool? { membership.map { $0 == "voter" } }
    /// Whether the node is invited, and has never answered.
    var awaitsJoin: Bool {
        isInvited && !isReachable && !isLinkRefused && incarnation == .some(nil)
    }
    /// Whether its release is too old to speak with this one.
    package var hasRetiredProtocol: Bool { protocolVersion.map(PeerVersion.isRetired) ?? false }
    package var diskWentBack: Bool { isDistrusted == true }
    package var hasDiskRoom: Bool? { storage.totalBytes > 0 ? !storage.isLow : nil }
    /// Whether events or background work wait for disk space.
    package var lacksRoom: Bool { storage.isLow || storage.shortage != nil }
    package var isTransferring: Bool { storage.takeover != nil }
    /// The newest compaction that its files show.
    package var compactedThrough: UInt64 { storage.compaction.swappedThrough }
    package var damage: EntryRanges { EntryRanges(storage.damagedEntries) }
    /// The gateway reaches it, and the leader gets no responses from it.
    package var isCutOff: Bool { isReachable && answersLeader == false && !diskWentBack }
}
