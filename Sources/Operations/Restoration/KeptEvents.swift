import Bytes
import Crypto
import Ledger
import Records
import SegmentInspection
import SegmentLog
import Transparency

/// The facts that a restore learns from the events that it takes over, segment by segment.
struct KeptEvents {
    /// Erased events whose bytes are still stored.
    private(set) var unremoved: Set<Sequence> = []
    private(set) var lost: LostRevisions
    private(set) var hasStubs: Bool = false
    private(set) var expiredCount: UInt64 = 0
    /// The time of the last pruned run's end, which its entry's header does not have.
    private(set) var lastPrunedAt: Timestamp?
    private let erased: Set<Sequence>
    private let until: Sequence
    private var leaf: Leaf = .init(hash: SHA256())
    private var tree: TreeHash = .init()
    /// The roots of the complete subtrees so far, largest first.
    private var subtrees: [Digest] = []
    private var count: UInt64 = 0

    init(until: Sequence, retention: Retention, lost: LostRevisions) {
        self.lost = lost
        self.until = until
        erased = Set(retention.hidden(in: .zero..<until))
    }

    /// Adds the events of the next segment.
    mutating func add(_ bytes: [UInt8], of file: SegmentFile) throws(RestorationFailure) {
        try file.forEachEvent(in: bytes) { stored, sequence, recordedAt in
            guard sequence < until else { return }
            switch stored {
            case .record(let record):
                add(
                    leaf.hash(
                        of: record, in: bytes.span, sequence: sequence, recordedAt: recordedAt))
            case .stub(let stub):
                add(leaf.hash(entry: stub.leafEntry))
                hasStubs = true
                if case .expired = stub { expiredCount += 1 }
            case .pruned(let run):
                for subtree in run.subtrees { add(subtree.hash, height: subtree.height) }
                hasStubs = true
                expiredCount += UInt64(run.count)
                lastPrunedAt = run.lastRecordedAt
                return
            }
            if case .stub(let stub) = stored, stub.resource != .stub { return }
            if erased.contains(sequence) {
                unremoved.insert(sequence)
            } else {
                lost.add(stored, at: sequence, in: bytes)
            }
        }
    }

    /// Adds a leaf, or a complete subtree of 2^`height` leaves.
    private mutating func add(_ node: Digest, height: Int = 0) {
        count += 1 << UInt64(height)
        var hash: Digest = node
        for _ in 0..<(count >> UInt64(height)).trailingZeroBitCount {
            hash = tree.parent(subtrees.removeLast(), hash)
        }
        subtrees.append(hash)
    }

    /// The root of the tree over all events so far (RFC 6962, section 2.1).
    mutating func root() -> Digest {
        guard var root = subtrees.last else { return tree.empty }
        for left in subtrees.dropLast().reversed() { root = tree.parent(left, root) }
        return root
    }
}

extension SegmentFile {
    /// Calls `body` with every record, stub or pruned run in the segment's `bytes`, its sequence and its time.
    func forEachEvent(
        in bytes: [UInt8], _ body: (StoredRecords.Stored, Sequence, Timestamp) -> Void
    ) throws(RestorationFailure) {
        var entries = SegmentEntries(bytes.span, file: self)
        while let step = entries.next(bytes.span) {
            switch step {
            case .damage(let range, let defect): throw .damaged(self, range.lowerBound, defect)
            case .entry(let entry, let offset):
                var records = StoredRecords(entry, at: offset)
                do throws(EntryDefect) {
                    while let stored = try records.next(bytes.span) {
                        body(stored, records.sequence, records.recordedAt)
                    }
                } catch { throw .damaged(self, offset, .entry(error)) }
            }
        }
    }
}
