package import Bytes
import Crypto
import Ledger
package import Records
import Replica
import SegmentInspection
package import SegmentLog

// Invariants:
// - only backups of the same history count: marks are keyed by its first cluster
// - the events of a unique_id are found by its mark, because a restore in between reuses sequences.
//   Erased administrative records count only in the part of the log that both backups share

/// The erasures that newer backups have, and the one to be restored lacks.
package struct LaterErasures {
    private let base: State
    private var rows: [Erased] = []
    /// The events in the restored log, by the marks of `rows`.
    private var events: [Digest: MarkedEvents] = [:]
    /// The clusters whose newest backup was read.
    private var clusters: Set<Identifier> = []
    /// The holds and retention setting of the newest state that was read.
    package private(set) var retention: LaterRetention?

    private struct State {
        let manifest: Manifest
        let ledger: Ledger

        init?(on disk: some Disk, isNode: Bool = false) {
            if !isNode, let manifest = try? Manifest.load(from: disk, SHA256()),
                let last = manifest.segments.last,
                let table = try? StateTableFile.load(last, from: disk, SHA256()),
                let ledger = try? StateTable.decode(
                    table, clusterID: manifest.clusterID, index: nil)
            {
                (self.manifest, self.ledger) = (manifest, ledger)
            } else {
                guard let log = try? ClosedLog(on: disk, isNode: isNode) else { return nil }
                (manifest, ledger) = (log.manifest, log.ledger)
            }
        }
    }

    /// nil if the backup cannot be read.
    package init?(after backup: some Disk) {
        guard let state = State(on: backup) else { return nil }
        base = state
    }

    /// The time of each erasure, in ascending order.
    package var times: [Timestamp] { rows.map(\.erasedAt).sorted() }

    /// Takes a newer backup or a node's directory, the newest first. Returns false if it cannot be read.
    package mutating func add(_ backup: some Disk, isNode: Bool) -> Bool {
        let cluster = (try? Manifest.load(from: backup, SHA256()))?.clusterID
        if let cluster, clusters.contains(cluster) { return true }
        guard let newer = State(on: backup, isNode: isNode) else { return false }
        // A node may have been rolled back, so its backups still count.
        if !isNode { clusters.insert(newer.manifest.clusterID) }
        guard newer.ledger.origin == base.ledger.origin else { return true }
        if retention == nil { retention = LaterRetention(newer.ledger, after: base.ledger) }
        let end = sharedEnd(with: newer.manifest)
        for row in newer.ledger.retention.erased where !base.ledger.retention.isClosed(row.mark) {
            if events[row.mark] == nil { rows.append(row) }
            var found = events[row.mark] ?? MarkedEvents()
            // A restored cluster may know only a part of the records.
            if RecordErasure.isMark(row.mark) {
                found.sequences = Set(found.sequences + row.sequences.filter { $0 < end }).sorted()
            }
            events[row.mark] = found
        }
        return true
    }

    /// The sinks that deliver as soon as the restored store is started.
    package var runningSinks: [String] {
        base.ledger.directory.sinks.filter { $0.sink?.pause != "" && !$0.wantsRemovals }.map(\.name)
    }

    /// Leaves out the erasures with these marks.
    package mutating func remove(_ marks: Set<Digest>) {
        rows.removeAll { marks.contains($0.mark) }
    }

    private func sharedEnd(with other: Manifest) -> Sequence {
        if other.clusterID == base.manifest.clusterID { return base.manifest.nextSequence }
        return base.manifest.lastSegment(sharedWith: other)?.nextSequence ?? .zero
    }

    // MARK: Restoring

    /// Notes the erased events of the next segment.
    mutating func find(in bytes: [UInt8], of file: SegmentFile) throws(RestorationFailure) {
        try file.forEachEvent(in: bytes) { stored, sequence, _ in
            guard let (id, _) = LostRevisions.revision(of: stored, in: bytes) else { return }
            let mark = base.ledger.mark(of: id)
            events[mark]?.uniqueID = id
            events[mark]?.sequences.append(sequence)
        }
    }

    /// Appends an ERASE entry for each erasure. The restored events end before `size`, and `secret` is
    /// the same on all members.
    mutating func record(
        in segment: inout OpenSegment, size: Sequence, by author: TokenID, secret: [UInt8]
    ) {
        for row in rows {
            events[row.mark]?.sequences.removeAll { $0 >= size }
            let erasure = erasure(row, by: author)
            let named = (events[row.mark]?.sequences ?? []).suffix(Self.namedSequences)
            let list = named.map { "\($0)" }.joined(separator: ",")
            let subject =
                RecordErasure.isMark(row.mark) ? row.mark : base.ledger.subject(of: row.mark)
            var body: [UInt8] = []
            RecordEncoder.appendAdministration(
                action: RemovalRecord.erasureAction, subject: subject.description,
                details: Array(#"{"reason":"\#(erasure.reason)","sequences":[\#(list)]}"#.utf8),
                application: "", writtenBy: author.description, to: &body)
            let salts = KeyStream(key: SHA256().hash(secret + body))
            RecordEncoder.decide(revision: Revision(1), salts: salts, at: 0, in: &body)
            ControlPayload.erase(erasure).append(to: &body)
            segment.append(
                Entry(
                    kind: .erase, term: segment.term, after: segment.last, recordCount: 1,
                    timestamp: segment.nextTimestamp, body: body))
        }
    }

    /// Makes the erasures pending in the new cluster, whose first leader removes the bytes.
    func apply(to ledger: inout Ledger, at seal: EntryHeader, by author: TokenID) {
        for row in rows {
            ledger.salvage(
                erasure(row, by: author), of: events[row.mark] ?? MarkedEvents(), at: seal)
        }
    }

    /// Sequences that the record of an erasure names, as in a leader's. Older ones are erased too.
    private static let namedSequences: Int = 1_000

    private func erasure(_ row: Erased, by author: TokenID) -> Erasure {
        var erasure = Erasure(
            request: ErasureBatch.request, author: author, closedMark: row.mark, uniqueID: [],
            reason: "a restore repeated the erasure of \(RFC3339.text(row.erasedAt))")
        if RecordErasure.isMark(row.mark) { erasure.records = events[row.mark]?.sequences ?? [] }
        if base.ledger.rules.version >= .v5 { erasure.owner = row.owner }
        return erasure
    }
}
