package import Bytes
import Crypto
import Ledger
import Reading
package import Records
import Replica
package import SegmentLog
import Transparency

/// The events of a log, by sequence.
package struct LogAudit {
    /// What a log holds of an event.
    package enum Remains: Equatable, Sendable {
        case whole
        case compacted
        case erased(mark: Digest)
        case expired
    }

    package struct Row: Equatable, Sendable {
        /// Empty where the event was erased, as `digest` and `draft` are.
        package var uniqueID: [UInt8]
        package var revision: Revision
        package var digest: [UInt8]
        package var salt: Identifier
        package var leafHash: Digest
        package var recordedAt: Timestamp
        /// The stored record without what the leader wrote into it; empty of what is not whole.
        package var draft: [UInt8]
        package var isAdministration: Bool
        /// Whether somebody else than the event's owner wrote it.
        package var isForeign: Bool { foreignOwner != nil }

        /// Whether the row has the record that was sent. `OwnerCheck` checks a foreign one's application.
        func holds(_ sent: [UInt8]) -> Bool {
            guard isForeign, let view = try? RecordView(decoding: sent.span, at: 0, end: sent.count)
            else { return draft == sent }
            return draft == RecordEncoder.refiled(view, in: sent.span, under: application)
        }

        package var foreignOwner: UInt16?
        package var application: [UInt8] = []
        /// Empty of what is not whole.
        var scriptName: [UInt8] {
            let view: RecordView? = try? RecordView(decoding: draft.span, at: 0, end: draft.count)
            return view.map { Array(draft[$0.scriptName]) } ?? []
        }
        /// In a pruned run: it has no leaf, time or entry of its own.
        package var isPruned: Bool = false
        package var remains = Remains.whole
        /// A compacted event has this in place of `digest`.
        package var stub: RecordStub?
        /// The entry that holds it.
        package var entry = LogIndex.zero
    }

    /// By sequence, from 0.
    package var rows: [Row] = []
    /// Requests of the directory commands, in log order.
    package var commands: [DirectoryCommand] = []
    /// Where tokens were revoked: the sequence of the command.
    package var revocations: [(token: TokenID, sequence: Int)] = []
    /// How often the rules of the log were raised.
    package var upgradeCount = 0
    /// Of a node's files.
    package private(set) var runs: [PrunedRun] = []
    /// Entries are missing, so `retention` says nothing.
    private var isPruned: Bool = false
    private var checkpoint: TreeRoot?
    /// What was taken away by the end of the log.
    package var retention = RetentionModel()
    package private(set) var removals: RemovalCheck = .init()

    package init() {}

    /// Reads all entries of `log` from a node's disk. Throws when one is damaged, or sequences have
    /// a gap.
    package init(of log: Catalogue, on disk: SimulatedDisk) throws {
        let source = ArchiveSource(disk: disk)
        var leaf = Leaf(hash: SHA256())
        var index = LogIndex(1)
        while index <= log.lastIndex {
            let entry: Entry
            do {
                entry = try source.entry(at: index, in: log)
            } catch {
                throw Violation("entry \(index) cannot be read: \(error)")
            }
            try add(entry, leaf: &leaf)
            index = entry.header.index.next
        }
        try checkTree()
    }

    /// Reads the entries of a log as they were proposed.
    init(of entries: [Entry], cluster: Identifier) throws {
        var leaf = Leaf(hash: SHA256())
        retention.begin(cluster: cluster)
        for entry in entries { try add(entry, leaf: &leaf) }
        try checkTree()
    }

    mutating func add(_ entry: Entry, leaf: inout Leaf) throws {
        let header = entry.header
        let bytes = entry.bytes.span
        guard header.firstSequence.value == UInt64(rows.count) else {
            throw Violation(
                "entry \(header.index) begins with sequence \(header.firstSequence), not "
                    + "\(rows.count)")
        }
        var offset = header.bodyRange.lowerBound
        if header.kind == .pruned { isPruned = true }
        while UInt64(rows.count) < header.nextSequence.value {
            let stored = try StoredHead(
                decoding: bytes, at: offset, end: header.bodyRange.upperBound)
            offset = stored.range.upperBound
            if stored.resource == .pruned {
                try add(try PrunedRun(decoding: bytes, in: stored.range))
                continue
            }
            let recordedAt = header.timestamp.advanced(
                byMicroseconds: rows.count - Int(header.firstSequence.value))
            var row =
                switch stored.resource {
                case .auditEvent, .administration:
                    try whole(stored, bytes, recordedAt, leaf: &leaf)
                case .stub, .erased, .expired, .pruned: try remains(of: stored, bytes, leaf: &leaf)
                }
            guard row.recordedAt == recordedAt else {
                throw Violation("sequence \(rows.count) has another time than its entry says")
            }
            row.entry = header.index
            rows.append(row)
        }
        try follow(entry, from: offset)
    }

    private mutating func add(_ run: PrunedRun) throws(Violation) {
        guard run.sequences.lowerBound.value == UInt64(rows.count) else {
            throw Violation("sequence \(rows.count) holds the run \(run.sequences)")
        }
        runs.append(run)
        isPruned = true
        let row = Row(
            uniqueID: [], revision: .zero, digest: [], salt: .unknown, leafHash: .zero,
            recordedAt: run.lastRecordedAt, draft: [], isAdministration: false, isPruned: true,
            remains: .expired)
        rows += repeatElement(row, count: run.count)
    }

    private func whole(
        _ stored: StoredHead, _ bytes: Span<UInt8>, _ recordedAt: Timestamp, leaf: inout Leaf
    ) throws -> Row {
        let offset = stored.range.lowerBound
        let view = try RecordView(decoding: bytes, at: offset, end: stored.range.upperBound)
        var digests = RecordDigests()
        var draft = digests.restored(view, in: bytes)
        for place in view.salt { draft[place - offset] = 0 }
        for place in 5..<8 { draft[place] = 0 }
        draft.put(littleEndian: UInt32(0), at: view.canonical.lowerBound - offset + 4)
        return Row(
            uniqueID: bytes.copy(view.uniqueID), revision: view.revision,
            digest: view.digest.map { draft[$0 - offset] },
            salt: Identifier(bytes, at: view.salt.lowerBound),
            leafHash: leaf.hash(
                of: view, in: bytes, sequence: Sequence(UInt64(rows.count)),
                recordedAt: recordedAt),
            recordedAt: recordedAt, draft: draft,
            isAdministration: view.resource == .administration,
            foreignOwner: view.foreignOwner, application: bytes.copy(view.application))
    }

    private func remains(
        of stored: StoredHead, _ bytes: Span<UInt8>, leaf: inout Leaf
    ) throws -> Row {
        let stub = try RecordStub(decoding: bytes, in: stored.range)
        guard stub.sequence.value == UInt64(rows.count) else {
            throw Violation("sequence \(rows.count) holds what is left of \(stub.sequence)")
        }
        var row = Row(
            uniqueID: [], revision: .zero, digest: [], salt: Identifier(high: 0, low: 0),
            leafHash: leaf.hash(entry: stub.leafEntry), recordedAt: stub.recordedAt, draft: [],
            isAdministration: false)
        switch stub {
        case .compacted(_, _, let salt, let revision, let uniqueID, let authorship):
            row.uniqueID = uniqueID
            row.foreignOwner = authorship?.foreignOwner
            row.revision = revision
            row.stub = stub
            row.salt = Identifier(salt.span, at: 0)
            row.remains = .compacted
        case .erased(_, let mark): row.remains = .erased(mark: mark)
        case .expired: row.remains = .expired
        }
        return row
    }

    /// Makes the root of the newest checkpoint anew: a tree that was wrong once stays wrong.
    private func checkTree() throws {
        guard let checkpoint, runs.isEmpty else { return }
        var hash = TreeHash()
        let leaves = rows.prefix(Int(checkpoint.size)).map(\.leafHash)
        guard TreeCheck.root(leaves[...], &hash) == checkpoint.hash else {
            throw Violation("the checkpoint of \(checkpoint.size) events has another root")
        }
    }

    /// Takes note of what an entry says behind its records, from `offset` on.
    private mutating func follow(_ entry: Entry, from offset: Int) throws {
        let header = entry.header
        let bytes = entry.bytes.span
        var cursor = ByteCursor(offset..<header.bodyRange.upperBound)
        if isPruned { return removals.add(try entry.removalRecords()) }
        switch header.kind {
        case .directory where header.recordCount > 0:
            let command = try DirectoryCommand(&cursor, bytes)
            commands.append(command)
            if case .revokeToken(let token) = command.change {
                revocations.append((token, rows.count - 1))
            }
            if command.request.high == RunAccount.endRequest {
                let record = try RecordView(
                    decoding: bytes, at: header.bodyRange.lowerBound, end: offset)
                retention.note(
                    endOfRun: String(decoding: bytes.copy(record.notes ?? 0..<0), as: UTF8.self))
            }
            retention.apply(command, at: header)
        case .erase:
            guard case .erase(let erasure) = try ControlPayload(.erase, &cursor, bytes) else {
                throw Violation("entry \(header.index) is no erasure")
            }
            // In compacted files all erased events have the same, empty unique_id.
            guard
                erasure.uniqueID.isEmpty
                    || !retention.cases.heldIDs(in: rows, retention).contains(erasure.uniqueID)
            else {
                throw Violation("entry \(header.index) erases an event that a case hold covers")
            }
            let command = DirectoryCommand(
                request: erasure.request, author: erasure.author,
                change: .erase(uniqueID: erasure.uniqueID, reason: erasure.reason))
            commands.append(command)
            retention.apply(command, at: header)
        case .compact, .compactDone, .compactAbandoned, .collect, .upgrade:
            if header.kind == .upgrade { upgradeCount += 1 }
            let doneCount: Int = retention.doneCount
            let records: [RemovalRecord] = try entry.removalRecords()
            retention.apply(
                try ControlPayload(header.kind, &cursor, bytes), at: header, rows: rows,
                records: records)
            removals.add(
                records, of: header.index,
                isVoid: retention.doneCount == doneCount, model: retention, rows: rows)
        case .checkpoint:
            let payload = try ControlPayload(.checkpoint, &cursor, bytes)
            if case .anchor = payload { break }
            if case .signingKey = payload { break }
            guard case .checkpoint(let size, let root) = payload, size <= UInt64(rows.count)
            else { throw Violation("entry \(header.index) is no checkpoint") }
            checkpoint = TreeRoot(size: size, hash: root)
        case .seal: retention.seal(header)
        case .genesis: retention.begin(try Genesis(entry))
        default: break
        }
    }
}
