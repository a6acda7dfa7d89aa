import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Members that come, vote and go (docs/internals/consensus.md has the core's part). This leader proposes the
// next change when the core has no objection, and answers once it is applied.
//
// A command names the wanted state, and succeeds if the cluster is already in it. So a gateway can
// repeat it at the next leader, and a crash needs no cleanup.

extension Administration {
    /// Makes the change, or says why not. What the core objects to may pass: until an election timeout is
    /// over it is asked again.
    mutating func begin(
        _ change: MemberChange, of command: ClusterCommand, _ stage: inout Request.Stage,
        _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        switch judge(change, log, now: turn.now) {
        case .done: return .members(log.memberReport(after: change, now: turn.now))
        case .propose(let rows):
            if case .remove(let node) = change {
                // A command under way may make a token of this host, or end another way in.
                guard log.openCommand == nil else {
                    stage = .arrived
                    return nil
                }
                if let refusal = log.revokeTokens(ofHost: node, by: command, &turn) {
                    return refusal
                }
            }
            let (old, new) = (
                log.memberRows.first { $0.id == change.node }, rows.first { $0.id == change.node }
            )
            log.record(
                change.action, subject: "\(change.node)",
                SettingChanges(from: old?.settings, to: new?.settings),
                of: command, &turn)
            stage = .proposed(log.propose(rows, &turn), answer: nil)
            return nil
        case .handOver:
            // The command is sent again to whoever leads then.
            guard let target = log.consensus.transferCandidate(now: turn.now) else {
                return .refused(
                    .unreachable,
                    detail: "Node \(log.identity.nodeID) leads, and no other voter can take over.")
            }
            return handOver(to: target, &stage, &log, &turn)
        case .refuse(let reason, let detail, let mayPass):
            if mayPass, wait(&stage, log, now: turn.now) { return nil }
            return .refused(reason, detail: detail)
        }
    }

    /// Whether a request that was objected to waits; false when it has waited long enough.
    func wait(_ stage: inout Request.Stage, _ log: ReplicatedLog, now: Instant) -> Bool {
        if case .waits(let until) = stage { return now < until }
        stage = .waits(
            until: now.advanced(
                byNanoseconds: log.settings.consensus.electionTimeoutNanoseconds))
        return true
    }

    /// Writes into the log which disks founders and new members have, once those have said so: from
    /// then on another disk under the same number has no vote.
    func nameDisks(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves, !log.changes.disks.isEmpty else { return }
        let rows = log.memberRows
        guard rows.count > 1, !requests.contains(where: \.isMemberChange),
            rows.contains(where: { row in
                row.incarnation == .unknown && log.changes.disks.contains { $0.id == row.id }
            }),
            log.consensus.changeRefusal(to: log.consensus.configuration, now: turn.now) == nil
        else { return }
        log.propose(rows, &turn)
    }

    /// Promotes an invited learner, but only if that leads to an odd number of voters: from an odd
    /// number, two must have caught up. The rule keeps no state, so any leader finishes a pair.
    func promoteInvited(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        guard log.serves, !log.ledger.directory.invitations.rows.isEmpty,
            !requests.contains(where: \.isMemberChange)
        else { return }
        var ready: [(node: NodeID, rows: [Membership.Row])] = []
        for invitation in log.ledger.directory.invitations.rows {
            guard log.consensus.isReachable(invitation.node, now: turn.now),
                case .propose(let rows) = judge(.promote(invitation.node), log, now: turn.now)
            else { continue }
            ready.append((invitation.node, rows))
        }
        guard ready.count > log.voters.count % 2 else { return }
        let (node, rows) = ready[0]
        var record = FiledRecord(
            MemberChange.promote(node).action, subject: "\(node)",
            writtenBy: InvitationChange.writer)
        record.changes = SettingChanges(
            from: log.memberRow(node)?.settings, to: rows.first { $0.id == node }?.settings)
        log.propose(record, by: TokenID(0), &turn)
        log.propose(rows, &turn)
    }
}

extension MemberChange {
    /// The action in the change's administrative event.
    fileprivate var action: String {
        switch self {
        case .add: "members/create"
        case .move: "members/update"
        case .promote: "members/promote"
        case .remove: "members/delete"
        }
    }
}

extension Administration.Request {
    fileprivate var isMemberChange: Bool {
        if case .cluster(let command) = wish, case .change = command.action { true } else { false }
    }
}

extension ReplicatedLog {
    /// Puts an entry that sets the members into the log, with every disk that is known by now.
    @discardableResult
    fileprivate mutating func propose(_ rows: [Membership.Row], _ turn: inout Turn) -> LogIndex {
        let index = propose(.membership(Membership(members: rows.map(naming))), &turn)
        turn.notices.append(.membersChange(index))
        turn.hasNews = true
        return index
    }

    /// Proposes to revoke a host's own tokens, or refuses if they are the last way in. They go before
    /// the removal, so that it is never committed without them.
    fileprivate mutating func revokeTokens(
        ofHost node: NodeID, by command: ClusterCommand, _ turn: inout Turn
    ) -> ClusterReply.Outcome? {
        let ids: [TokenID] = ledger.tokens(ofHost: node).filter { $0.revokedAt == nil }.map(\.id)
        guard let last = ids.last else { return nil }
        guard !ledger.directory.isLastWayIn(tokens: ids) else {
            return .refused(
                .notAllowed,
                detail: "The token of node \(node) would end with it, and nobody else administers "
                    + "the cluster. First run `daybook token create --kind admin --out FILE`.")
        }
        var after: Directory = ledger.directory
        let changes = SettingChanges(
            from: [Setting("revoked", false)], to: [Setting("revoked", true)])
        for id in ids {
            record(
                "tokens/revoke", subject: "\(id)", changes, of: command, with: .revokeToken(id),
                &turn)
            _ = after.apply(.revokeToken(id), at: turn.wall)
        }
        openCommand = (catalogue.lastIndex, .revokeToken(last), after)
        return nil
    }
}

// MARK: - Judging

extension Administration {
    private enum MemberStep {
        /// It is so.
        case done
        case propose([Membership.Row])
        /// This node is to go, and leads.
        case handOver
        /// `mayPass`: it may be right in a moment.
        case refuse(ClusterReply.Reason, String, mayPass: Bool)
    }

    private func judge(_ change: MemberChange, _ log: ReplicatedLog, now: Instant) -> MemberStep {
        // Judged on what is committed: what is under way may be cut off.
        guard log.changes.unapplied.isEmpty else {
            return .refuse(.underWay, "Another change of the members is under way.", mayPass: true)
        }
        var rows = log.memberRows
        let known = rows.first { $0.id == change.node }
        switch change {
        case .add(let id, let address):
            if let known {
                return known.address == address
                    ? .done
                    : .refuse(
                        .alreadyMember,
                        "Node \(id) is a member already, at \(known.address). `daybook member "
                            + "move` gives it another address.",
                        mayPass: false)
            }
            if let objection = objectionToAdding(address, to: rows) { return objection }
            rows.append(.init(id: id, role: .learner, incarnation: .unknown, address: address))
            rows.sort { $0.id < $1.id }
        case .move(let id, let address):
            guard let known else { return unknown(id) }
            guard known.address != address else { return .done }
            if let other = rows.first(where: { $0.address == address }) {
                return taken(address, by: other.id)
            }
            if let objection = objectionToMoving(known, log, now: now) { return objection }
            rows = rows.map { $0.id == id ? $0.with(address: address) : $0 }
        case .promote(let id):
            guard let known else { return unknown(id) }
            guard known.role == .learner else { return .done }
            guard log.naming(known).incarnation != .unknown else {
                return .refuse(
                    .unreachable,
                    lagText(id, log) + " It has not said which disk it has: is "
                        + "\(known.address) right, and does it run?", mayPass: true)
            }
            rows = rows.map { $0.id == id ? $0.with(role: .voter) : $0 }
        case .remove(let id):
            guard let known else { return .done }
            guard known.role == .learner || log.voters != [id] else {
                return .refuse(
                    .lastVoter, "Node \(id) is the only voter: without it there is no cluster.",
                    mayPass: false)
            }
            if id == log.identity.nodeID { return .handOver }
            rows.removeAll { $0.id == id }
        }
        let changed = Configuration(Membership(members: rows))
        if let refusal = log.consensus.changeRefusal(to: changed, now: now) {
            return explain(refusal, log)
        }
        guard
            changed.voters == log.voters
                || LostOutputs.keepsOutputs(
                    changed.voters, changing: change.node, compactions.reports, log, now: now)
        else {
            return .refuse(
                .lagging,
                "Too few of the voters that there would be have what the last compaction made. "
                    + "They fetch it: ask again in a moment.", mayPass: true)
        }
        return .propose(rows)
    }

    private func objectionToAdding(
        _ address: String, to rows: [Membership.Row]
    ) -> MemberStep? {
        if let other = rows.first(where: { $0.address == address }) {
            return taken(address, by: other.id)
        }
        guard rows.count == Limits.members else { return nil }
        return .refuse(
            .full, "A cluster has at most \(Limits.members) members. Remove one first.",
            mayPass: false)
    }

    /// A mistyped address costs the member: the other voters have to do without it. This node's own
    /// address is not one that it sends to.
    private func objectionToMoving(_ row: Membership.Row, _ log: ReplicatedLog, now: Instant)
        -> MemberStep?
    {
        guard row.role == .voter, row.id != log.identity.nodeID else { return nil }
        let others = log.voters.count { $0 != row.id && log.consensus.isReachable($0, now: now) }
        let needed = log.consensus.configuration.quorum
        return others >= needed
            ? nil : explain(.losesQuorum(reachable: others, needed: needed), log)
    }

    private func taken(_ address: String, by other: NodeID) -> MemberStep {
        .refuse(.alreadyMember, "\(address) is the address of node \(other).", mayPass: false)
    }

    private func unknown(_ id: NodeID) -> MemberStep {
        .refuse(
            .unknownMember,
            "There is no member \(id). `daybook member add` makes it a learner first.",
            mayPass: false)
    }

    private func explain(_ refusal: ChangeRefusal, _ log: ReplicatedLog) -> MemberStep {
        switch refusal {
        case .notLeading, .notCommittedInTerm:
            .refuse(.underWay, "The leader is not ready.", mayPass: true)
        case .underWay(let index):
            .refuse(
                .underWay, "The change of the members at entry \(index) is not committed yet.",
                mayPass: true)
        case .handingOver(let node):
            .refuse(.underWay, "Leadership is being handed to node \(node).", mayPass: true)
        case .several: .refuse(.underWay, "One voter at a time.", mayPass: false)
        case .notLearner(let node): unknown(node)
        case .unreachable(let node, _):
            .refuse(.unreachable, lagText(node, log) + " It does not answer.", mayPass: true)
        case .lagging(let node, _, _):
            .refuse(
                .lagging, lagText(node, log) + " Ask again when it has caught up.", mayPass: true)
        case .losesQuorum(let reachable, let needed):
            .refuse(
                .losesQuorum,
                "Of the voters that there would be, \(reachable) answer and \(needed) are needed: "
                    + "the cluster might never commit anything again.", mayPass: true)
        }
    }

    /// A sentence that says how far a member lags.
    private func lagText(_ id: NodeID, _ log: ReplicatedLog) -> String {
        guard let follower = log.consensus.progress.first(where: { $0.id == id }) else {
            return "Nothing is known of node \(id)."
        }
        let (entryCount, byteCount) = log.consensus.lag(of: follower)
        let bytes = byteCount.map { "\($0) bytes" } ?? "more bytes than are in the tail"
        return "Node \(id) lacks \(entryCount) entries (\(bytes)) of the log."
    }
}

extension Membership.Row {
    fileprivate func with(
        role: Membership.Role? = nil, address: String? = nil
    ) -> Membership.Row {
        Membership.Row(
            id: id, role: role ?? self.role, incarnation: incarnation,
            address: address ?? self.address)
    }
}

extension ReplicatedLog {
    /// All members, as this leader knows them.
    func memberReport(after change: MemberChange? = nil, now: Instant) -> MemberReport {
        var report = MemberReport(
            index: ledger.membership.index, lastIndex: consensus.lastPosition.index,
            members: memberStatuses(now: now))
        if case .remove(let node)? = change {
            report.hostTokens = ledger.tokens(ofHost: node).filter { $0.revokedAt != nil }.map(\.id)
        }
        return report
    }

    /// The members of the newest entry that is applied. A change that is not committed may be undone, and
    /// gateways that had followed it would not look for a leader among those it removed.
    func memberStatuses(now: Instant) -> [NodeStatus.Member] {
        ledger.membership.rows.map { row in
            var status = NodeStatus.Member(id: row.id, address: row.address, durable: .zero)
            status.role = row.role
            status.incarnation = naming(row).incarnation
            if row.id == identity.nodeID {
                status.durable = consensus.durablePosition.index
                status.isReachable = true
            } else if let progress = consensus.progress.first(where: { $0.id == row.id }) {
                status.durable = progress.matchIndex
                status.isReachable = consensus.isReachable(row.id, now: now)
            }
            status.isDistrusted = isDistrusted(row.id, disk: row.incarnation)
            return status
        }
    }
}
