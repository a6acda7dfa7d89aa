package import Bytes
import Crypto
import Records

// Applies retention commands and compaction entries. Those that are void where they stand in the
// log change nothing.

extension Ledger {
    /// The mark of a unique_id, which stays of it when it is erased.
    package func mark(of uniqueID: [UInt8]) -> Digest {
        mark(of: uniqueID.span, 0..<uniqueID.count)
    }

    var subjectKey: [UInt8]? { inheritedKey ?? genesis?.administrator.secretDigest }

    /// The name that administrative events use for the unique_id with this mark. Their readers know
    /// the key of marks, so from rules 5 on it is keyed again, by a digest that no response has.
    package func subject(of mark: Digest) -> Digest {
        guard rules.version >= .v5, let key = subjectKey else { return mark }
        var bytes: [UInt8] = []
        mark.append(to: &bytes)
        return MessageCode(key: key).code(of: bytes.span, in: 0..<bytes.count)
    }

    /// Whether the unique_id in `range` of `bytes` was erased.
    package func isClosed(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        retention.hasClosed && retention.isClosed(mark(of: bytes, range))
    }

    package func isClosed(_ uniqueID: [UInt8]) -> Bool {
        isClosed(uniqueID.span, 0..<uniqueID.count)
    }

    /// The unique_id's erasure row; nil if it was not erased.
    package func erased(_ uniqueID: [UInt8]) -> Erased? {
        retention.hasClosed ? retention.erasures[mark(of: uniqueID)] : nil
    }

    private func mark(of bytes: Span<UInt8>, _ range: Range<Int>) -> Digest {
        guard let marks else { preconditionFailure("a mark without a genesis") }
        return marks.mark(of: bytes, in: range)
    }

    /// The events that an erasure of a unique_id hides, in ascending order.
    private func sequences(of erasure: Erasure) throws(Defect) -> [Sequence] {
        let listed: [Sequence] = erasure.events.filter { !retention.isHidden($0) }
        guard erasure.events.isEmpty || erasure.events.count == Erasure.eventLimit else {
            return listed
        }
        let id: [UInt8] = erasure.uniqueID
        var later: [Sequence] = []
        do throws(IndexDamage) {
            try index.visit(index.key(id.span, 0..<id.count), withOverlay: false) { found in
                if let last = erasure.events.last, found.sequence <= last { return false }
                later.append(found.sequence)
                return true
            }
        } catch {
            throw .index(error)
        }
        return listed + later.reversed()
    }

    mutating func applyRetention(_ command: DirectoryCommand, at header: EntryHeader) {
        switch command.change {
        case .compact(let order):
            let running = retention.run?.index
            if running == nil { raiseExpiryBound(for: order, at: header.timestamp) }
            if running == nil { retention.begin(order, at: header, rules: rules.version) }
            answers.remember(
                command.request, .compacting(running ?? header.index), at: header.index)
        case .stopCompaction:
            retention.cancelRun(at: header.timestamp)
            answers.remember(command.request, .changed, at: header.index)
        case .addHold(let id, let reason):
            retention.addHold(id, reason: reason, author: command.author, at: header)
            answers.remember(command.request, .held, at: header.index)
        case .removeHold(let id):
            retention.removeHold(id, at: header)
            answers.remember(command.request, .released, at: header.index)
        case .addCaseHold(let hold):
            retention.add(hold, author: command.author, at: header)
            answers.remember(command.request, .held, at: header.index)
        case .removeCaseHold(let name):
            retention.removeCaseHold(name, at: header)
            answers.remember(command.request, .released, at: header.index)
        case .createToken, .revokeToken, .erase, .eraseRecords, .eraseBatch, .look, .directory,
            .setRetention:
            preconditionFailure("no command of retention: \(command.change)")
        }
    }

    mutating func applyErasure(_ entry: Entry) throws(Defect) {
        let header = entry.header
        let record = try view(entry, at: header.bodyRange.lowerBound)
        guard header.recordCount == 1,
            case .erase(let erasure)? = payload(of: entry, from: record.range.upperBound)
        else { throw .malformed(header.index, offset: record.range.upperBound) }
        if RecordErasure.isMark(erasure.closedMark) {
            guard rules.version >= .v4, erasure.records.allSatisfy({ $0 < header.firstSequence })
            else { throw .malformed(header.index, offset: record.range.upperBound) }
            return eraseRecords(erasure, at: header)
        }
        let id = erasure.uniqueID
        if let last = erasure.events.last, rules.version < .v4 || last >= header.firstSequence {
            throw .malformed(header.index, offset: record.range.upperBound)
        }
        guard erasure.owner == nil || rules.version >= .v5 else {
            throw .malformed(header.index, offset: record.range.upperBound)
        }
        let sequences = try sequences(of: erasure)
        // Without the unique_id, only its mark tells which hold was about it.
        let named: [[UInt8]] =
            id.isEmpty
            ? (retention.open?.held ?? []).filter { mark(of: $0) == erasure.closedMark } : [id]
        retention.erase(erasure, sequences: sequences, at: header) { named.contains($0) }
        eraseMail(about: id, at: header.timestamp)
        if rules.version >= .v4, erasure.request == ErasureBatch.request { return }
        answers.remember(
            erasure.request, .erased(UInt64(sequences.count)), at: header.index)
    }

    /// Hides administrative records. Earlier commands may quote the same text, and no index knows
    /// which: like the deletion of a user, this has the leader search all segments.
    mutating func eraseRecords(_ erasure: Erasure, at header: EntryHeader) {
        let sequences: [Sequence] = erasure.records.filter { !retention.isHidden($0) }
        retention.erase(erasure, sequences: sequences, at: header) { _ in false }
        retention.deletedUsers(at: header.index)
        if !erasure.notifications.isEmpty {
            derive([.eraseHosts(notifications: erasure.notifications)], at: header.timestamp)
        }
        answers.remember(erasure.request, .erased(UInt64(sequences.count)), at: header.index)
    }

    mutating func applyCompaction(_ entry: Entry) throws(Defect) {
        let header = entry.header
        var start: Int = header.bodyRange.lowerBound
        var lastRecord: RecordView?
        if header.kind == .compactDone {
            for _ in 0..<header.recordCount {
                let record = try view(entry, at: start)
                (lastRecord, start) = (record, record.range.upperBound)
            }
        }
        switch payload(of: entry, from: start) {
        case .compact(let compaction):
            let remaining: UInt64 = pendingBaseline?.remainingCount ?? 0
            if compaction.isBaseline, compaction.sealCount > remaining { return }
            retention.open(
                compaction, at: header, users: directory.subjects, rules: rules.version)
        case .compactDone(let index, let outputs, let isRecorded, let removed):
            guard let step = retention.open?.compaction else { return }
            let next: RemovalBaseline = baseline(after: step, isRecorded: isRecorded)
            guard retention.done(index, outputs: outputs) else { return }
            baseline = next
            if step.isStepOfRun { retention.account?.add(removed, at: index) }
            if let removed, removed.spared == 0, !removed.readers.isEmpty {
                derive([.reports([.revisionsLost(removed.readers)])], at: header.timestamp)
            }
            if let lastRecord { noteRestart(in: lastRecord, of: entry, step: index) }
            // Removal records may be among the lost entries.
            if step.dropsDamaged, outputs != step.inputs { restartBaseline(.dropDamaged) }
        case .compactAbandoned(let kept, .outputsLost):
            guard rules.version >= .v4, kept < retention.compactedThrough else { return }
            retention.undoCompactions(after: kept, at: header)
            if baseline != .unknown { restartBaseline(.outputsLost) }
        case .compactAbandoned(let index, let reason):
            retention.abandon(index, reason, at: header)
        case .collect(let index): retention.collect(index, at: header)
        default: throw .malformed(header.index, offset: header.bodyRange.lowerBound)
        }
    }

    private mutating func noteRestart(in lastRecord: RecordView, of entry: Entry, step: LogIndex) {
        let sequence = entry.header.nextSequence.advanced(by: -1)
        guard rules.version >= .v6,
            let reason = RemovalRecord(lastRecord, in: entry.bytes.span, sequence: sequence)?
                .restart
        else { return }
        readerRestart = ReaderRestart(sequence: sequence, reason: reason, compaction: step)
    }

    func payload(of entry: Entry, from offset: Int) -> ControlPayload? {
        var cursor = ByteCursor(offset..<entry.header.bodyRange.upperBound)
        return try? ControlPayload(entry.header.kind, &cursor, entry.bytes.span)
    }
}
