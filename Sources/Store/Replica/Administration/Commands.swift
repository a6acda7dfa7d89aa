import BugZoo
import Bytes
import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog

// Directory commands, decided on applied state. What one ends or closes is so from the moment it is proposed.

extension Administration {
    /// Puts the command into the log, or says why not.
    mutating func begin(
        _ command: CommandRequest, _ request: inout Request, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> Answer? {
        // A new run would replace the result that has yet to be recorded.
        if case .compact = command.command.change, log.ledger.retention.unrecordedEnd != nil {
            return nil
        }
        // A stop also means the scheduled run that is about to begin.
        if command.command.change == .stopCompaction, log.ledger.retention.run == nil,
            log.ledger.answers.answer(to: command.command.request) == nil,
            compactions.scheduled.mayBeDue(log, turn)
        {
            return nil
        }
        guard let result = log.refusal(of: command, &request.coverage, &turn) else {
            if case .eraseBatch(let batch) = command.command.change {
                request.stage = .erasing(ErasureProgress(batch, of: command, log.ledger))
                turn.wantsTurn = true
                return nil
            }
            if case .compact(let order) = command.command.change, order.sealsFirst {
                let tail = log.tailBytes
                log.seal(&turn)
                let run = log.propose(command, &turn)
                measurement = RunMeasurement(run: run, tail: tail, log, &turn)
                request.stage = .proposed(run, answer: nil)
                return nil
            }
            request.stage = .proposed(log.propose(command, &turn), answer: nil)
            return nil
        }
        // The index is opened anew, and then the command is judged.
        guard turn.failure == nil else { return nil }
        if request.coverage.takeUnfinished() { return nil }
        // A success is in every later leader's log. A refusal may be stale, so it waits until a
        // majority confirms that this node still led when the command arrived.
        if case .done = result { return .command(result) }
        if request.ticket == nil { return .command(result) }
        request.stage = .refused(result)
        return nil
    }

    /// Proposes the next erasures of a batch, or returns its results.
    mutating func advance(
        _ progress: ErasureProgress, of request: inout Request, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) -> Answer? {
        if progress.lastEntry != nil { compactions.erasures.continueBatch(now: turn.now) }
        guard progress.lastEntry ?? .zero <= log.ledger.applied else { return nil }
        if progress.isProposed {
            // A majority must confirm that this node still leads, as for other refusals.
            return request.ticket == nil ? .command(.erasures(progress.results(log.ledger))) : nil
        }
        guard log.serves, log.openCommand == nil else { return nil }
        var next: ErasureProgress = progress
        guard next.proposeNext(&log, &turn) else {
            return .command(next.lastEntry == nil ? .none : .unknown)
        }
        if progress.lastEntry == nil, next.lastEntry != nil {
            compactions.erasures.beginBatch(log, now: turn.now)
        }
        request.stage = .erasing(next)
        return nil
    }
}

extension ReplicatedLog {
    /// Whether `isAllowed` holds now, and once the open command is applied: a loss counts at once.
    func allows(_ isAllowed: (Directory) -> Bool) -> Bool {
        guard isAllowed(ledger.directory) else { return false }
        return PlantedBug.pendingRevocationIgnored.isPlanted
            || openCommand?.directory.map(isAllowed) ?? true
    }

    /// nil for a change that takes no access away.
    private func directory(after change: DirectoryCommand.Change, at time: Timestamp) -> Directory?
    {
        switch change {
        case .revokeToken, .directory(.deleteSession), .directory(.updateUser),
            .directory(.deleteUser), .directory(.updateRole), .directory(.deleteRole),
            .directory(.deleteApplication), .directory(.setProvider), .directory(.signIn):
            ledger.directory.after(change, rules: ledger.rules.version, at: time)
        default: nil
        }
    }

    /// Whether an erasure of the unique_id in `range` is proposed; it is closed at once.
    func isErasing(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        switch openCommand?.change {
        case .erase(let id, _): return bytes.equals(id.span, in: range)
        case .eraseBatch(let batch) where batch.checkedEnd != nil:
            let mark = ledger.mark(of: bytes.copy(range))
            return batch.uniqueIDs.contains { Digest($0) == mark }
        case .eraseBatch(let batch):
            for id in batch.uniqueIDs where bytes.equals(id.span, in: range) { return true }
            return false
        default: return false
        }
    }

    /// Why the command is not proposed, or its answer when it was proposed before.
    fileprivate mutating func refusal(
        of request: CommandRequest, _ coverage: inout CoverageCheck, _ turn: inout Turn
    ) -> CommandReply.Outcome? {
        if !request.command.isBatch, let known = ledger.answers.answer(to: request.command.request)
        {
            return .done(known.answer)
        }
        guard request.isWithinLimits else { return .refused }
        if request.command.isOfRefusals {
            return RefusalAction.isOf(request.record) ? nil : .refused
        }
        do throws(DirectoryObjection) {
            try ledger.directory.judge(
                request.command.change, author: request.command.author,
                application: request.application, at: turn.wall)
        } catch {
            return error == .permission || error == .credential ? .refused : .objected(error)
        }
        if let basis = request.basis, basis != ledger.directory.basis(of: request.command.change) {
            return .objected(.outdatedBasis)
        }
        switch request.command.change {
        case .createToken, .look, .eraseBatch: return nil
        case .revokeToken(let id):
            return ledger.directory.token(id) == nil ? .unknownToken : nil
        case .directory(let change): return refusal(of: change)
        case .eraseRecords(let order):
            return RecordErasureEntry.isAllowed(order, request, ledger) ? nil : .refused
        case .compact(let order):
            if ledger.needsUpgrade(for: order) { return .refused }
            guard ledger.knowsApplications(of: order) else { return .objected(.unknownApplication) }
            return ledger.retention.run == nil ? nil : .running
        case .stopCompaction:
            return ledger.retention.run == nil ? .unknownID : nil
        case .setRetention(let setting):
            guard let order = setting?.order else { return nil }
            if ledger.needsUpgrade(for: order) { return .refused }
            return ledger.knowsApplications(of: order) ? nil : .objected(.unknownApplication)
        case .addHold(let id, _):
            return refusal(ofHolding: id.uniqueID, by: holdReach(of: request), &turn)
        case .removeHold(let id):
            return refusal(ofReleasing: id.uniqueID, by: holdReach(of: request), &turn)
        case .addCaseHold(let hold): return refusal(ofAdding: hold, by: holdReach(of: request))
        case .removeCaseHold(let name):
            return refusal(ofReleasingCase: name, by: holdReach(of: request))
        case .erase(let id, _):
            return refusal(ofErasing: id, request, checksOwner: true, &coverage, &turn)
        }
    }

    /// Why a change that the directory allows is not proposed.
    private func refusal(of change: DirectoryChange) -> CommandReply.Outcome? {
        switch change {
        case .useSessions, .mail(.reports), .mail(.owe), .mail(.erase), .mail(.heldBack),
            .mail(.eraseHosts), .knowOwners, .unsetDateOrders, .useSubscriptions, .leases,
            .setClock, .setClockErrors, .backup(.copy), .resetSubscription(_, _, beginsCopy: true):
            return .refused
        case .createApplication(_, _, let roles?, _) where roles.contains(where: \.isAssignedOnly):
            return ledger.rules.version.limitsClients ? nil : .refused
        case .deleteApplication(let slug) where ledger.hasRetentionPeriod(application: slug):
            return .objected(.inUse)
        case .monitor(.create(let monitor)), .monitor(.update(let monitor)):
            let isAllowed = !monitor.rule.isWholeChosen || ledger.rules.version.storesChosenGrouping
            return isAllowed ? nil : .refused
        case .monitor(.dismiss(let dismissal)) where dismissal.through >= ledger.nextSequence:
            return .refused
        case .invitation(let change):
            let isLearner = memberRows.contains { $0.id == change.node && $0.role == .learner }
            return isLearner ? nil : .objected(.unknownInvitation)
        case .changeSink(_, .resume(let from)) where from > ledger.nextSequence: return .refused
        case .resetSubscription(_, let position, _):
            return position <= ledger.nextSequence ? nil : .refused
        case .createSubscription(let row) where row.resetAt != nil: return .refused
        default: return nil
        }
    }

    /// Why the erasure of `id` is not proposed, or its result if it was erased before. The result does
    /// not count while `coverage` is unfinished.
    mutating func refusal(
        ofErasing id: [UInt8], _ request: CommandRequest, checksOwner: Bool,
        _ coverage: inout CoverageCheck, _ turn: inout Turn
    ) -> CommandReply.Outcome? {
        if let erased = ledger.erased(id) {
            let isReached =
                erased.owner == nil
                || ledger.directory.reaches(
                    request.command.author, "erase", as: request.application, eventOf: erased.owner)
            return isReached ? .done(.erased(UInt64(erased.sequences.count))) : .refused
        }
        let key = ledger.index.key(id.span, 0..<id.count)
        do {
            if checksOwner, let newest = try ledger.index.newest(of: key, withOverlay: true) {
                guard let mayErase = try mayErase(request, newest, &turn) else {
                    return CommandReply.Outcome.none
                }
                guard mayErase else { return .refused }
            }
            if ledger.retention.hold(of: id) != nil { return .held }
            switch try coverage.advance(key, &self, &turn) {
            case .free: break
            case .covered(let name): return .heldForCase(name: name)
            case .undecided: return CommandReply.Outcome.none
            }
            // Each node continues a full list from its index, so they have to agree on its rows.
            if listedEvents(of: id, &turn).count == Erasure.eventLimit,
                !hasCompacted || ledger.retention.open?.compaction.expiry != nil
            {
                return CommandReply.Outcome.none
            }
            // Damage of the index is met here, before a record names too few events.
            return events(of: id, &turn).isEmpty || turn.failure != nil ? .unknownID : nil
        } catch {
            turn.failure = .index(error.reason)
            return .refused
        }
    }

    /// Puts the command into the log, behind the record of its administrative event.
    mutating func propose(_ request: CommandRequest, _ turn: inout Turn) -> LogIndex {
        var command = request.command
        let ended = ledger.directory.tokens(
            endingWith: command.change, rules: ledger.rules.version, at: turn.wall)
        command.endsTokens = !ended.isEmpty
        command.endsLostAccess =
            command.endsTokens || ledger.directory.leavesLostAccess(command.change, at: turn.wall)
        let changed = directory(after: command.change, at: turn.wall)
        var kind = EntryKind.directory
        var body = request.record
        var payload: [UInt8] = []
        switch command.change {
        case .createToken, .revokeToken, .directory, .setRetention, .addCaseHold, .removeCaseHold,
            .stopCompaction:
            command.append(to: &payload)
        case .compact(var order):
            order.restartsOnRelease = order.policy == .newerThan
            DirectoryCommand(
                request: command.request, author: command.author, change: .compact(order)
            ).append(to: &payload)
        case .addHold(let id, let reason):
            let named = NamedID(mark: ledger.mark(of: id.uniqueID), uniqueID: id.uniqueID)
            body = Self.record(request.record, about: ledger.subject(of: named.mark))
            DirectoryCommand(
                request: command.request, author: command.author,
                change: .addHold(named, reason: reason)
            ).append(to: &payload)
        case .removeHold(let id):
            let named = NamedID(mark: ledger.mark(of: id.uniqueID), uniqueID: id.uniqueID)
            body = Self.record(request.record, about: ledger.subject(of: named.mark))
            DirectoryCommand(
                request: command.request, author: command.author, change: .removeHold(named)
            ).append(to: &payload)
        case .look(let id):
            if !id.isEmpty {
                body = Self.record(request.record, about: ledger.subject(of: ledger.mark(of: id)))
            }
            DirectoryCommand(
                request: command.request, author: command.author, change: .look(at: [])
            ).append(to: &payload)
        case .eraseBatch: preconditionFailure("a batch is proposed as single erasures")
        case .eraseRecords(let order):
            kind = .erase
            let entry = RecordErasureEntry(order, request, ledger)
            body = entry.record
            ControlPayload.erase(entry.erasure).append(to: &payload)
        case .erase(let id, let reason):
            kind = .erase
            let mark = ledger.mark(of: id)
            body = Self.record(
                request.record, about: ledger.subject(of: mark), naming: events(of: id, &turn))
            var erasure = Erasure(
                request: command.request, author: command.author, closedMark: mark, uniqueID: id,
                reason: reason)
            erasure.events = listedEvents(of: id, &turn)
            erasure.owner = ownerToKeep(of: id, &turn)
            ControlPayload.erase(erasure).append(to: &payload)
        }
        body = completed(body, of: request, ending: ended, &turn)
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
        // A compaction must directly follow its SEAL, and uses no reading of the clock.
        if case .compact = command.change {} else { recordClock(&turn) }
        let index = propose(kind, records: 1, body: body + payload, &turn)
        openCommand = (index, command.change, changed)
        return index
    }

    /// Proposes the erasure of a unique_id that has no event here, and is known only by its mark.
    mutating func proposeClosing(
        _ mark: Digest, reason: String, _ request: CommandRequest, _ turn: inout Turn
    ) -> LogIndex {
        var body = Self.record(request.record, about: ledger.subject(of: mark))
        RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
        let erasure = Erasure(
            request: ErasureBatch.request, author: request.command.author, closedMark: mark,
            uniqueID: [], reason: reason)
        ControlPayload.erase(erasure).append(to: &body)
        return propose(.erase, records: 1, body: body, &turn)
    }

    /// `Erasure.events`.
    private func listedEvents(of id: [UInt8], _ turn: inout Turn) -> [Sequence] {
        guard ledger.expiryBound != nil else { return [] }
        return Array(events(of: id, limit: .max, &turn).prefix(Erasure.eventLimit))
    }

    /// The newest 1,000 events of a unique_id, in ascending order. The record of its erasure names them, and
    /// so is a receipt: outsiders cannot tell what a mark stands for.
    private func events(
        of id: [UInt8], limit: Int = CommandRequest.erasedSequenceLimit, _ turn: inout Turn
    ) -> [Sequence] {
        var sequences: [Sequence] = []
        do {
            try ledger.index.visit(ledger.index.key(id.span, 0..<id.count), withOverlay: true) {
                sequences.append($0.sequence)
                return sequences.count < limit
            }
        } catch {
            turn.failure = .index(error.reason)
        }
        return sequences.reversed()
    }

    /// The administrative record with `Ledger.subject` of a unique_id: the record itself
    /// stays when the unique_id is erased.
    private static func record(
        _ record: [UInt8], about mark: Digest, naming events: [Sequence] = []
    ) -> [UInt8] {
        let bytes = record.span
        guard let view = try? RecordView(decoding: bytes, at: 0, end: record.count) else {
            preconditionFailure("a command's record was not checked")
        }
        func text(_ range: Range<Int>) -> String {
            String(decoding: record[range], as: UTF8.self)
        }
        var details = view.notes.map { bytes.copy($0) } ?? []
        if !events.isEmpty, details.last == UInt8(ascii: "}") {
            let list = events.map { "\($0)" }.joined(separator: ",")
            let member = (details.count > 2 ? "," : "") + "\"sequences\":[\(list)]"
            details.insert(contentsOf: member.utf8, at: details.count - 1)
        }
        var made: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: text(view.uniqueID), subject: mark.description,
            details: details, application: text(view.application),
            writtenBy: text(view.writtenBy), to: &made)
        return made
    }
}

extension DirectoryCommand {
    /// A batch has no stored result: it is validated again, and finds what it erased before.
    fileprivate var isBatch: Bool { if case .eraseBatch = change { true } else { false } }
}
