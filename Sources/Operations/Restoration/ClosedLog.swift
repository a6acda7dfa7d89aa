import Bytes
import Crypto
import Ledger
import Records
import Replica
import RevisionTables
package import SegmentInspection
package import SegmentLog

// Invariants:
// - `manifest` names all segments, and the state behind the last one is that of `ledger`
// - nothing is written

/// The log to be restored: sealed segments and the state behind them. The tail of a node's directory, or
/// the pieces of a backup, are closed first: all of their entries count, for nobody is left who could
/// say otherwise.
package struct ClosedLog {
    private(set) var source: SourceSegments
    private(set) var ledger: Ledger
    package private(set) var loss: LogLoss = .init()
    /// Whether the state was rebuilt across gaps or stubs.
    private(set) var isStateSalvaged: Bool = false
    private let revisions: RecordedRevisions

    package var manifest: Manifest { source.manifest }
    package var segments: [SegmentFile] { source.files }
    /// Whether the log's rules let a restore compress its segments.
    var compressesSegments: Bool { ledger.rules.version >= .v4 }
    /// When the log ends by the clock, which a wrong clock may have left far behind the log's own time.
    var endedAt: Timestamp? {
        manifest.segments.last.map { ledger.directory.clock(at: $0.seal.timestamp) }
    }
    /// The digest of the state behind the last segment.
    var stateDigest: Digest { manifest.segments.last?.stateTable ?? .zero }

    package var state: StateTableFile {
        StateTableFile(
            seal: ledger.applied, bytes: StateTable.encode(ledger, clusterID: manifest.clusterID))
    }

    /// The archived segments that `deferred` names are checked only if they are read. Their damage is
    /// then an error, and no part of `loss`.
    package init(on disk: some Disk, isNode: Bool, deferring deferred: Set<String> = [])
        throws(RestorationFailure)
    {
        let revisions = RecordedRevisions()
        self.revisions = revisions
        source = try SourceSegments(on: disk, isNode: isNode, deferring: deferred)
        ledger = Ledger(seed: revisions.seed, archive: nil)
        loss.gaps = source.gaps
        try loadNewestState(from: disk)
        ledger.startedAfterExpiry = manifest.segments.contains(where: \.hasExpiry)
        let unapplied = segments.filter { $0.firstIndex > ledger.applied }
        isStateSalvaged = unapplied.contains {
            $0.generation > 0 || $0.descriptor?.clusterID != manifest.clusterID
        }
        if isStateSalvaged {
            var salvage = StateSalvage(ledger: ledger, loss: loss)
            try salvage.apply(unapplied, of: source, on: disk)
            (ledger, loss) = (salvage.ledger, salvage.loss)
            if let last = unapplied.last { noteState(after: last) }
        } else {
            try revisions.findErased(by: unapplied, in: source, on: disk)
            for file in unapplied { try apply(file, from: disk) }
        }
        if let gap = source.lostPieces {
            loss.gaps.append(gap)
            loss.mayIncludeCommands = true
        }
    }

    /// The contents of one of `segments`, in which lost entries are pruned.
    package func bytes(
        of file: SegmentFile, on disk: some Disk
    ) throws(RestorationFailure) -> [UInt8] {
        try source.bytes(of: file, on: disk)
    }

    /// Leaves the ledger empty if no table is intact.
    private mutating func loadNewestState(from disk: some Disk) throws(RestorationFailure) {
        for file in segments.reversed() {
            guard let segment = file.descriptor, let table = try table(of: segment, on: disk) else {
                continue
            }
            do throws(ReplicaFailure) {
                ledger = try StateTable.decode(
                    table, clusterID: manifest.clusterID, index: revisions)
            } catch .newer {
                throw .newer(file: FileName.state(segment.lastIndex))
            } catch { continue }
            return source.setStateTable(ledger.stateTable, of: file)
        }
    }

    /// Only a manifest has a table's digest. Without one, the table counts if the log cannot replace it.
    private func table(
        of segment: SegmentDescriptor, on disk: some Disk
    ) throws(RestorationFailure) -> StateTableFile? {
        do throws(DiskError) {
            guard segment.stateTable == .zero else {
                return try StateTableFile.load(segment, from: disk, SHA256())
            }
            guard let bytes = try disk.contents(of: FileName.state(segment.lastIndex)),
                manifest.firstSegmentNeedingState != nil, manifest.segments[0].stateTable == .zero
            else { return nil }
            return StateTableFile(seal: segment.lastIndex, bytes: bytes)
        } catch {
            guard error.isUnreadable else { throw .source(error) }
            return nil
        }
    }

    /// Applies an intact segment, as a replica does.
    private mutating func apply(
        _ file: SegmentFile, from disk: some Disk
    ) throws(RestorationFailure) {
        for entry in try file.entries(in: bytes(of: file, on: disk)) {
            guard ledger.genesis != nil || entry.header.kind == .genesis else {
                throw .damaged(file, 0, .otherEntries)
            }
            revisions.note(entry, ledger.index)
            do throws(Ledger.Defect) {
                try ledger.apply(entry)
            } catch .rules {
                throw .newer(file: file.name)
            } catch {
                ledger.advance(past: entry.header)
                guard entry.header.kind != .seal else { continue }
                loss.skippedCommands += 1
                loss.mayIncludeCommands = true
            }
        }
        guard ledger.genesis != nil else { throw .damaged(file, 0, .otherEntries) }
        noteState(after: file)
    }

    private mutating func noteState(after file: SegmentFile) {
        var digest = file.descriptor?.stateTable ?? .zero
        if digest == .zero { digest = StateTableFile.digest(of: state.bytes, SHA256()) }
        ledger.wroteStateTable(digest)
        source.setStateTable(digest, of: file)
    }
}

extension SegmentFile {
    /// All entries in the segment's `bytes`.
    func entries(in bytes: [UInt8]) throws(RestorationFailure) -> [Entry] {
        var found: [Entry] = []
        var entries = SegmentEntries(bytes.span, file: self)
        while let step = entries.next(bytes.span) {
            switch step {
            case .damage(let range, let defect): throw .damaged(self, range.lowerBound, defect)
            case .entry(let entry, let offset):
                do throws(EntryDefect) {
                    found.append(
                        try Entry(verifying: Array(bytes[offset..<(offset + entry.byteCount)])))
                } catch { throw .damaged(self, offset, .entry(error)) }
            }
        }
        return found
    }
}
