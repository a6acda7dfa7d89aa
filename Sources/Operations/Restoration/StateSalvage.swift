import Bytes
import Crypto
import Ledger
import Records
import SegmentInspection
import SegmentLog

/// Applies the commands of segments that a replica could not apply: they have gaps or stubs, or an
/// earlier restore took them over.
///
/// Commands before the newest intact state table are never lost. It applies the intact later ones, and
/// counts those that no longer fit. It finds the events of erasures and holds by their marks. It
/// ignores compactions, so the new cluster carries out those erasures again. If the entry that set
/// rules 7 is lost, it applies rules 6, so that no older login becomes permanent. Salvaged logins then
/// do not save `remember_me`.
struct StateSalvage {
    private(set) var ledger: Ledger
    private(set) var loss: LogLoss
    /// The events of erased and held unique_ids. A compaction may have left commands only the mark.
    private var marked: [Digest: MarkedEvents] = [:]
    /// The newest erasure of records. Its round takes the quoted text out of all earlier commands.
    private var quotesErasedBefore: LogIndex = .zero
    /// Whether the segments lack something that only a state table had.
    private var needsTable: Bool = false

    init(ledger: Ledger, loss: LogLoss) {
        self.ledger = ledger
        self.loss = loss
    }

    /// `files` are the segments of `source` after the ledger's last entry.
    mutating func apply(
        _ files: [SegmentFile], of source: SourceSegments, on disk: some Disk
    ) throws(RestorationFailure) {
        let origin = ledger.origin ?? source.manifest.segments[0].clusterID
        loss.mayIncludeCommands = loss.gaps.contains {
            $0.lastIndex > ledger.applied && ($0.isOpenEnded || !$0.sequences.isEmpty)
        }
        for file in files {
            for entry in try file.entries(in: source.bytes(of: file, on: disk)) { addMark(entry) }
        }
        for file in source.files where !marked.isEmpty {
            try findMarked(in: source.bytes(of: file, on: disk), file, ClosedMark(genesis: origin))
        }
        for file in files {
            if file.descriptor?.clusterID != source.manifest.clusterID { needsTable = true }
            for entry in try file.entries(in: source.bytes(of: file, on: disk)) {
                try applyRules(entry, of: file)
                if ledger.genesis == nil { ledger.beginWithoutGenesis(origin: origin) }
                apply(entry, isCompacted: file.descriptor?.compaction?.compaction ?? .zero > .zero)
                ledger.advance(past: entry.header)
            }
            _ = ledger.takeChanges()
        }
        guard needsTable else { return }
        let listed = source.manifest.segments.last { $0.stateTable != .zero }
        loss.lostState = FileName.state(listed?.lastIndex ?? source.manifest.lastIndex)
        loss.mayIncludeCommands = true
    }

    // MARK: - Marks

    private mutating func addMark(_ entry: Entry) {
        if let erasure = entry.erasure {
            marked[erasure.closedMark] = MarkedEvents()
            if RecordErasure.isMark(erasure.closedMark) { quotesErasedBefore = entry.header.index }
        } else if case .addHold(let id, _)? = entry.command?.change, id.uniqueID.isEmpty {
            marked[id.mark] = MarkedEvents()
        }
    }

    private mutating func findMarked(
        in bytes: [UInt8], _ file: SegmentFile, _ marks: ClosedMark
    ) throws(RestorationFailure) {
        try file.forEachEvent(in: bytes) { stored, sequence, _ in
            if case .stub(.erased(_, let mark)) = stored {
                marked[mark]?.sequences.append(sequence)
            } else if let (id, _) = LostRevisions.revision(of: stored, in: bytes) {
                let mark = marks.mark(of: id)
                marked[mark]?.uniqueID = id
                marked[mark]?.sequences.append(sequence)
            }
        }
    }

    // MARK: - Entries

    /// Applies the entries that do not depend on earlier commands.
    private mutating func applyRules(
        _ entry: Entry, of file: SegmentFile
    ) throws(RestorationFailure) {
        guard [.genesis, .upgrade, .checkpoint].contains(entry.header.kind) else { return }
        do throws(Ledger.Defect) { try ledger.apply(entry) } catch {
            if case .rules = error { throw .newer(file: file.name) }
        }
    }

    private mutating func apply(_ entry: Entry, isCompacted: Bool) {
        let header = entry.header
        if header.kind == .pruned, !loss.gaps.contains(where: { $0.lastIndex == header.index }) {
            needsTable = true
        }
        if let erasure = entry.erasure {
            ledger.salvage(erasure, of: marked[erasure.closedMark] ?? MarkedEvents(), at: header)
        }
        guard let command = entry.command else { return }
        let mayLackQuotes = isCompacted && header.index < quotesErasedBefore
        var change = command.change
        switch change {
        case .addHold(let id, let reason) where id.uniqueID.isEmpty:
            let uniqueID = marked[id.mark]?.uniqueID ?? []
            change = .addHold(NamedID(mark: id.mark, uniqueID: uniqueID), reason: reason)
        case .removeHold(let id): ledger.releaseHold(marked: id.mark)
        case .createToken(let row) where row.id == command.author && entry.voidsCredentials:
            ledger.voidCredentials()
        case .directory(.createSubscription) where mayLackQuotes:
            // Without its filters, a sink would be sent all events.
            needsTable = true
            return
        case .directory(.changeSink(let id, .update)) where mayLackQuotes:
            needsTable = true
            change = .directory(.deleteSubscription(id))
        case .directory(.monitor), .directory(.mail(.rules)):
            if mayLackQuotes { needsTable = true }
        default: break
        }
        var salvaged = DirectoryCommand(
            request: command.request, author: command.author, change: change)
        (salvaged.endsLostAccess, salvaged.endsTokens) = (
            command.endsLostAccess, command.endsTokens
        )
        let fits = ledger.salvage(salvaged, at: header)
        // Without a gap, only the redacted commands of deleted users do not fit.
        if !fits, header.recordCount > 0, loss.mayIncludeCommands { loss.skippedCommands += 1 }
    }
}

extension Entry {
    /// The bytes after the entry's records or stubs.
    private var payload: ByteCursor? {
        var (offset, count) = (header.bodyRange.lowerBound, 0)
        let end = header.bodyRange.upperBound
        while count < header.recordCount {
            guard let head = try? StoredHead(decoding: bytes.span, at: offset, end: end) else {
                return nil
            }
            (offset, count) = (head.range.upperBound, count + head.sequenceCount)
        }
        return ByteCursor(offset..<end)
    }

    var erasure: Erasure? {
        guard header.kind == .erase, var cursor = payload,
            case .erase(let erasure)? = try? ControlPayload(.erase, &cursor, bytes.span)
        else { return nil }
        return erasure
    }

    fileprivate var command: DirectoryCommand? {
        guard header.kind == .directory, var cursor = payload,
            let command = try? DirectoryCommand(&cursor, bytes.span), !command.change.isDerived
        else { return nil }
        return command
    }

    /// Whether the entry records a restore that kept no tokens.
    fileprivate var voidsCredentials: Bool {
        let member = Array(Restored.withoutTokens.utf8)
        return bytes.indices.contains { bytes[$0...].starts(with: member) }
    }
}
