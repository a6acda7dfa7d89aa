package import Bytes
package import Ledger
package import Records

/// A command about the cluster itself, for its leader. It may be sent again: each says what is to
/// be, and is done when it is so.
package struct ClusterCommand: Equatable, Sendable {
    package enum Action: Equatable, Sendable {
        /// This member is to lead, and to take events.
        case transfer(to: NodeID)
        /// All that was acknowledged is to be in sealed segments.
        case seal
        /// Estimates the effect of a compaction order, from this `EstimateCursor` on. Changes
        /// nothing. With `readers` it counts their losses too.
        case estimate(CompactionOrder, from: UInt64, readers: [ReaderScope]? = nil)
        /// The legal holds behind this unique_id. Changes nothing.
        case holds(after: [UInt8])
        /// The members. Changes nothing.
        case members
        case change(MemberChange)
        /// The log is to have the newest rules; with the stored record of the administrative event, its
        /// salt still zero.
        case raiseRules(record: [UInt8])
        /// The retention schedule in force. Changes nothing.
        case retention
        /// The case holds. Changes nothing.
        case caseHolds
        /// One page of counting the events that a case hold covers. Changes nothing.
        case coverage(ofCase: [UInt8], from: Sequence)
        /// Looks up which of these unique_ids are held. Changes nothing.
        case heldEvents([[UInt8]])
        /// The report is to be in the log, unless another writer holds the destination.
        case copy(CopyReport)

        /// Who speaks less does not know it.
        package var spoken: PeerVersion {
            switch self {
            // A leader that does not know the newest rules raises them to its own, and calls that done.
            case .raiseRules: LogRules.newest.spoken
            case .copy: .v11
            // An older leader would take the cursor for a place after the last segment.
            case .estimate(_, let from, _) where EstimateCursor(from).ticket > 0: .v11
            default: .v10
            }
        }

        /// Whether it changes nothing, so that its outcome is never unknown.
        package var isReadOnly: Bool {
            switch self {
            case .estimate, .holds, .members, .retention, .caseHolds, .coverage, .heldEvents: true
            case .transfer, .seal, .change, .raiseRules, .copy: false
            }
        }
    }

    package let id: UInt64
    /// The administrator's token in whose name it comes; the leader looks at it again.
    package let author: TokenID
    package let action: Action
    /// For the record of a change.
    package var origin: RecordOrigin?

    package init(id: UInt64, author: TokenID, action: Action, origin: RecordOrigin? = nil) {
        self.origin = origin
        self.id = id
        self.author = author
        self.action = action
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        author = TokenID(try cursor.integer(bytes))
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: action = .transfer(to: NodeID(try cursor.integer(bytes)))
        case let code where code == 2 || code == 9:
            let order = try CompactionOrder(&cursor, bytes)
            let place: UInt64 = try cursor.integer(bytes)
            let readers = code == 9 ? try ReaderScope.list(&cursor, bytes) : nil
            action = .estimate(order, from: place, readers: readers)
        case 3: action = .holds(after: bytes.copy(try cursor.counted(bytes)))
        case 4: action = .seal
        case 5: action = .members
        case 8: action = .retention
        case 20: action = .caseHolds
        case 21:
            let name: [UInt8] = try CaseHold.readName(&cursor, bytes)
            action = .coverage(ofCase: name, from: Sequence(try cursor.integer(bytes)))
        case 22: action = .heldEvents(try HeldEvents.readIDs(&cursor, bytes))
        case 30: action = .copy(try CopyReport(&cursor, bytes))
        case 6: action = .change(try MemberChange(&cursor, bytes))
        case 7:
            let record = bytes.copy(try cursor.counted(bytes))
            guard CommandRequest.isAdministration(record) else {
                throw ByteDefect(offset: cursor.offset)
            }
            action = .raiseRules(record: record)
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
        if cursor.remaining > 0 { origin = try RecordOrigin(&cursor, bytes) }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        payload.append(littleEndian: author.value)
        switch action {
        case .transfer(let node):
            payload.append(1)
            payload.append(littleEndian: node.value)
        case .estimate(let order, let place, let readers):
            payload.append(readers == nil ? 2 : 9)
            order.append(to: &payload)
            payload.append(littleEndian: place)
            if let readers { ReaderScope.append(readers, to: &payload) }
        case .holds(let uniqueID):
            payload.append(3)
            payload.append(counted: uniqueID)
        case .seal: payload.append(4)
        case .members: payload.append(5)
        case .retention: payload.append(8)
        case .caseHolds: payload.append(20)
        case .coverage(let name, let from):
            payload.append(21)
            payload.append(counted: name)
            payload.append(littleEndian: from.value)
        case .heldEvents(let ids):
            payload.append(22)
            HeldEvents.append(ids, to: &payload)
        case .copy(let report):
            payload.append(30)
            report.append(to: &payload)
        case .change(let change):
            payload.append(6)
            change.append(to: &payload)
        case .raiseRules(let record):
            payload.append(7)
            payload.append(counted: record)
        }
        origin?.append(to: &payload)
    }
}

/// What became of a command about the cluster.
package struct ClusterReply: Equatable, Sendable {
    /// Why it is not carried out. The number is the wire's.
    package enum Reason: UInt8, CaseIterable, Sendable {
        /// The author's token is not an administrator's, or is revoked.
        case notAllowed = 1
        /// There is no such member, or it has no vote.
        case unknownMember = 2
        /// Another change of the kind is not over.
        case underWay = 3
        /// The member does not answer.
        case unreachable = 4
        /// The member lacks too much of the log.
        case lagging = 5
        /// It was begun, and given up when its time was over.
        case abandoned = 6
        /// A segment of the leader's archive is damaged.
        case damaged = 7
        /// A member with this number or address is there.
        case alreadyMember = 8
        /// It is the only voter.
        case lastVoter = 9
        /// Too few of the voters that there would be answer.
        case losesQuorum = 10
        /// There are as many members as there may be.
        case full = 11
        /// Somebody runs an older release, or nobody knows what a member runs.
        case olderRelease = 12
        /// As many destinations follow the log as there may be.
        case tooManyCopies = 13
        /// A copy is reported to have events that the log does not have.
        case beyondLog = 14
    }

    package enum Outcome: Equatable, Sendable {
        /// It is so: this node leads in this term.
        case leads(NodeID, Term)
        /// The newest SEAL is this entry, committed; events from this sequence on are behind it.
        case sealed(through: LogIndex, next: Sequence)
        case estimate(CompactionEstimate)
        case holds(HoldsPage)
        case caseHolds([CaseHoldRow])
        /// nil if no case hold has the name.
        case coverage(CoveragePage?)
        case heldEvents(HeldEvents)
        case copy(CopyGrant)
        /// nil without a schedule.
        case retention(RetentionStatus.Schedule?)
        /// The members, as they are now.
        case members(MemberReport)
        /// The log has these rules. `wasSo`: it had them before the command came.
        case rules(RulesInForce, wasSo: Bool)
        /// `detail` is a sentence for people.
        case refused(Reason, detail: String)
        /// Nothing was begun: this node does not lead.
        case none
        /// It was begun, and this node leads no more.
        case unknown
    }

    package let id: UInt64
    package let outcome: Outcome

    package init(id: UInt64, outcome: Outcome) {
        self.id = id
        self.outcome = outcome
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0:
            let node = NodeID(try cursor.integer(bytes))
            outcome = .leads(node, Term(try cursor.integer(bytes)))
        case 1:
            guard let reason = Reason(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            outcome = .refused(reason, detail: try cursor.text(bytes))
        case 6:
            let seal = LogIndex(try cursor.integer(bytes))
            outcome = .sealed(through: seal, next: Sequence(try cursor.integer(bytes)))
        case 2: outcome = .none
        case 3: outcome = .unknown
        case 4: outcome = .estimate(try CompactionEstimate(&cursor, bytes))
        case let code where code == 23 || code == 24:
            let readers = code == 24 ? try ReaderLoss.list(&cursor, bytes) : nil
            let effect = try CompactionEffect(&cursor, bytes)
            var estimate = try CompactionEstimate(&cursor, bytes)
            (estimate.effect, estimate.readers) = (effect, readers)
            outcome = .estimate(estimate)
        case 5: outcome = .holds(try HoldsPage(&cursor, bytes))
        case 9: outcome = .retention(try RetentionStatus.Schedule.read(&cursor, bytes))
        case 20: outcome = .caseHolds(try CaseHoldRow.list(&cursor, bytes))
        case 21:
            outcome = .coverage(try cursor.flag(bytes) ? try CoveragePage(&cursor, bytes) : nil)
        case 22: outcome = .heldEvents(try HeldEvents(&cursor, bytes))
        case 30: outcome = .copy(try CopyGrant(&cursor, bytes))
        case 7: outcome = .members(try MemberReport(&cursor, bytes))
        case 8:
            let rules = try RulesInForce(&cursor, bytes)
            outcome = .rules(rules, wasSo: try cursor.integer(bytes, as: UInt8.self) != 0)
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        switch outcome {
        case .leads(let node, let term):
            payload.append(0)
            payload.append(littleEndian: node.value)
            payload.append(littleEndian: term.value)
        case .sealed(let seal, let next):
            payload.append(6)
            payload.append(littleEndian: seal.value)
            payload.append(littleEndian: next.value)
        case .refused(let reason, let detail):
            payload.append(contentsOf: [1, reason.rawValue])
            payload.append(counted: detail)
        case .none: payload.append(2)
        case .unknown: payload.append(3)
        case .estimate(let estimate):
            payload.append(estimate.effect == nil ? 4 : estimate.readers == nil ? 23 : 24)
            if let readers = estimate.readers { ReaderLoss.append(readers, to: &payload) }
            estimate.effect?.append(to: &payload)
            estimate.append(to: &payload)
        case .holds(let page):
            payload.append(5)
            page.append(to: &payload)
        case .caseHolds(let rows):
            payload.append(20)
            CaseHoldRow.append(rows, to: &payload)
        case .coverage(let page):
            payload += [21, page == nil ? 0 : 1]
            page?.append(to: &payload)
        case .heldEvents(let events):
            payload.append(22)
            events.append(to: &payload)
        case .copy(let grant):
            payload.append(30)
            grant.append(to: &payload)
        case .retention(let schedule):
            payload.append(9)
            RetentionStatus.Schedule.append(schedule, to: &payload)
        case .members(let report):
            payload.append(7)
            report.append(to: &payload)
        case .rules(let rules, let wasSo):
            payload.append(8)
            rules.append(to: &payload)
            payload.append(wasSo ? 1 : 0)
        }
    }
}
