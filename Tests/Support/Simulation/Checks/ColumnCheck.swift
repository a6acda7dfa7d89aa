import Bytes
import Columns
import Consensus
import Crypto
import Ledger
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

/// A node counts the same events with its columns as without them.
struct ColumnCheck {
    let replica: Replica
    /// The reader's, with columns.
    let source: ArchiveSource<SimulatedDisk>
    let disk: SimulatedDisk

    /// Compares a drawn count. Returns false if damaged segments or tables prevented that.
    func check(_ random: inout RandomSource, now: Instant) throws(Violation) -> Bool {
        let end: UInt64 = replica.ledger.nextSequence.value
        var filter = EventFilter()
        filter.newestBefore = random.chance(60) ? .greatest : Sequence(random.below(end + 1))
        var request = SliceRequest(
            from: random.chance(60) ? .zero : Sequence(random.below(end + 1)), until: Sequence(end),
            form: .count, byteLimit: .max, filter: filter)
        request.isFalling = random.chance(50)
        guard let found = try count(request, from: source, now: now),
            let expected = try count(request, from: ArchiveSource(disk: disk), now: now)
        else { return false }
        guard found == expected else {
            throw Violation(
                "node \(replica.identity.nodeID) counts \(found) events with columns and \(expected) "
                    + "without, for \(request)")
        }
        return true
    }

    private func count(
        _ request: SliceRequest, from source: any EntrySource, now: Instant
    ) throws(Violation) -> Int? {
        var (request, count): (SliceRequest, Int) = (request, 0)
        while let until = request.until, request.from < until {
            guard let slice = read(request, from: source, now: now) else { return nil }
            let next: Sequence = slice.head.next
            guard request.isFalling ? next < until : next > request.from else {
                throw Violation("a count stands still at \(next), for \(request)")
            }
            count += Int(slice.matchCount)
            if request.isFalling { request.until = next } else { request.from = next }
        }
        return count
    }

    private func read(_ request: SliceRequest, from source: any EntrySource, now: Instant) -> Slice?
    {
        var reads = WaitingQueries()
        reads.add(Query(id: 0, consistency: .stale, subject: .slice(request)), from: ClientID(0))
        var context: ReadContext = replica.readContext(now: now)
        var jobs: [ReadJob] = []
        var leaf = Leaf(hash: SHA256())
        var frame: [UInt8] = []
        do {
            _ = try reads.begin(&context, patienceNanoseconds: 0, into: &jobs) { _ in true }
            switch jobs[0].run(source, leaf: &leaf) {
            case .answered(let pieces): frame = pieces.reduce([], +)
            case .failed: return nil
            case .unsettled(var slice):
                _ = try slice.settle(replica.ledger)
                frame = slice.frame.reduce([], +)
            }
        } catch { return nil }
        var rows: Range<Int> = 0..<0
        guard let head = try? RowsHead(Frame.headerByteCount..<frame.count, frame.span, rows: &rows)
        else { return nil }
        return try? Slice(head: head, rows, frame.span)
    }
}

extension Simulation {
    /// Now and then damages or loses a column file, and compares a count.
    func checkColumns(of node: SimulatedNode) throws {
        // The check must not be the one to find a damaged index table, and edited segments differ.
        guard replicaSettings.columns != nil, random.chance(10), let process = node.process,
            node.aside == nil, !options.forges, !node.disk.hasCrashed
        else { return }
        let files: [String] = node.disk.names.filter(FileName.isColumns)
        if !files.isEmpty, random.chance(20) {
            let file: String = random.pick(files)
            let size: Int = node.disk.contents(of: file)?.count ?? 0
            if size > 0, random.chance(70) {
                node.disk.flipBit(random.below(8 * size), of: file)
            } else {
                node.disk.lose(file)
            }
        }
        let check = ColumnCheck(
            replica: process.replica, source: process.source, disk: node.disk)
        let before: Int? = process.source.columns?.statistics.filteredBlocks
        if try check.check(&random, now: now),
            process.source.columns?.statistics.filteredBlocks != before
        {
            statistics.cover(.columnsCompared)
        }
        guard let unusable = process.source.columns?.takeUnusable() else { return }
        try give(node) { $0.replica.note(unusable) }
    }
}

extension Manifest {
    /// A column file among `names` of a segment that this manifest does not have.
    func leftoverColumns(among names: [String]) -> String? {
        let known: Set<String> = Set(segments.map(\.columns))
        return names.first { FileName.isColumns($0) && !known.contains($0) }
    }
}
