import Bytes
import CommandLine
import HTTPWire
import Linux
import Records
import Restoration
import SegmentLog
import Transparency

// 1. The destination is the only state. The writer finds the newest backup and the end of its chain,
//    and looks again after each failure and at regular times.
// 2. It asks for the entries after that end, and writes them as one piece if they have an event or a
//    checkpoint. Other entries wait for the next piece, so reports on the copy cause none.
// 3. A piece counts as copied only if no backup was added or removed by the time it was written. A
//    backup that is added later finds the piece, and spares the backup that has it.
// 4. Without a backup of this log, with a broken chain, or if the entries are gone, only a new backup helps.
// 5. At most one piece is in memory. What the destination has not taken stays in the log.

/// Appends a cluster's committed entries to the newest backup of a destination.
struct PieceWriter {
    /// The end of a backup's chain.
    private struct End {
        var index: UInt64
        var nextSequence: UInt64
        var digest: Digest = .zero
        /// nil before the first piece.
        var entry: EntryHeader?

        func isContinued(by next: EntryHeader) -> Bool {
            next.index.value == index + 1 && next.firstSequence.value == nextSequence
                && (entry == nil || next.follows(entry))
        }
    }

    /// Entries that continue an `End`.
    private struct Batch {
        var bytes: [UInt8] = []
        var end: End
        var isWorthAPiece: Bool = false
        /// Whether the entries after these cannot be had.
        var isCutOff: Bool = false

        var isFull: Bool { bytes.count >= PieceWriter.pieceBytes }
    }

    /// Bytes after which `backup --follow` ends a piece. The next one follows at once.
    private static let pieceBytes: Int = 8 << 20
    /// How long a piece waits for the signed checkpoint. Without it, a later piece has one.
    private static let checkpointSeconds: UInt64 = 2

    private let store: any PieceStore
    private let cluster: Identifier
    private var listing: [String] = []
    /// The newest backup, if it is of this log.
    private(set) var backup: Generation?
    /// nil if the backup cannot be continued.
    private var end: End?
    /// The first sequence that the destination lacks.
    private(set) var copiedUntil: UInt64 = 0

    var needsBackup: Bool { end == nil }

    init(_ store: any PieceStore, cluster: Identifier) throws {
        self.store = store
        self.cluster = cluster
        listing = try store.listing()
        try load()
    }

    /// Moves on to the newest backup if the backups have changed, and says whether they have.
    @discardableResult
    mutating func refresh() throws -> Bool {
        let present = try store.listing()
        guard present != listing else { return false }
        try load()
        listing = present
        return true
    }

    private mutating func load() throws {
        // An earlier backup may reach further than the newest, until the pieces have caught up.
        let earlier = copiedUntil
        (backup, end, copiedUntil) = (nil, nil, 0)
        guard let newest = try store.newest(), newest.marker.clusterID == cluster else { return }
        (backup, copiedUntil) = (newest, newest.marker.nextSequence)
        let (names, isWhole) = PieceName.chain(among: try store.pieces(of: newest, after: 0))
        guard isWhole else { return }
        var found = End(index: newest.marker.lastIndex, nextSequence: newest.marker.nextSequence)
        if let name = names.last {
            guard let bytes = try store.read(name, of: newest),
                let last = try? TailPiece(bytes, named: name).last
            else { return }
            found = End(
                index: name.lastIndex, nextSequence: last.nextSequence.value, digest: name.digest,
                entry: last)
        }
        (end, copiedUntil) = (found, max(earlier, found.nextSequence))
    }

    /// Writes at most one piece. `client` stays with the cluster's log. Returns true if more entries are waiting.
    mutating func copy(from client: HTTPClient) throws -> Bool {
        guard let backup, let start = end else { return false }
        var batch = try fetch(after: start, from: client)
        if batch.isWorthAPiece || batch.isFull {
            let piece = try TailPiece(
                of: batch.bytes, in: cluster, after: start.digest,
                checkpoint: checkpoint(within: batch.end.nextSequence, from: client))
            try store.write(piece, after: backup)
            if try refresh() { return true }
            batch.end.digest = piece.name.digest
            (end, copiedUntil) = (batch.end, max(copiedUntil, batch.end.nextSequence))
        }
        if batch.isCutOff { end = nil }
        return batch.isFull
    }

    /// The entries through the last one that was committed at the first request, or a piece's worth.
    private func fetch(after start: End, from client: HTTPClient) throws -> Batch {
        var batch = Batch(end: start)
        var goal: UInt64?
        while batch.end.index < goal ?? .max, !batch.isFull {
            let head = try client.send(
                HTTPRequest(target: "/v1/cluster/entries?after=\(batch.end.index)"))
            let body = try client.collectBody(limit: 2 * Limits.entryBytes)
            batch.isCutOff = head.status == 410
            if batch.isCutOff { break }
            guard head.status == 200 else { throw ServiceRefusal(head, body).failure }
            guard let offered = head.value("daybook-last-index").flatMap({ UInt64($0) }),
                let entries = try? TailPiece.entries(in: body, from: 0)
            else {
                throw CommandFailure(.notReady, "the gateway's response has no valid entries")
            }
            guard offered >= batch.end.index else {
                throw CommandFailure(.notReady, "the cluster's log ends before the end of the copy")
            }
            guard let first = entries.first, let last = entries.last else { break }
            batch.isCutOff = !batch.end.isContinued(by: first)
            if batch.isCutOff { break }
            goal = goal ?? offered
            batch.bytes += body
            batch.end = End(
                index: last.index.value, nextSequence: last.nextSequence.value, entry: last)
            if entries.contains(where: { $0.recordCount > 0 || $0.kind == .checkpoint }) {
                batch.isWorthAPiece = true
            }
        }
        return batch
    }

    /// The newest signed checkpoint; nil if none can be had, or it covers more than `size` events.
    private func checkpoint(within size: UInt64, from client: HTTPClient) -> TailPiece
        .SignedCheckpoint?
    {
        let source = BackupSource(client: client, patienceSeconds: Self.checkpointSeconds)
        guard let signed = try? source.checkpoint(), let root = signed.checkpoint?.root,
            root.size <= size
        else { return nil }
        return TailPiece.SignedCheckpoint(
            note: String(decoding: signed.note, as: UTF8.self),
            key: String(decoding: signed.key, as: UTF8.self))
    }
}
