import Bytes
import Crypto
import ExportFormat
import PeerWire
import Records

// Invariants:
// - a record is taken only if the digests of a range equal those of the stubs that a node reported,
//   or if it is an erasure that names a removed event
// - the search ends with proofs only when every removed event of the period has such a record
//   under the export's checkpoint

/// Collects the `RemovalProofs` of a period before its export begins: first which events are gone,
/// then their records, from the end of the log backwards, and last the records' inclusion paths.
struct RemovalSearch: Sendable {
    /// Bytes of removal proofs in a complete export. A period that needs more is refused.
    static let byteLimit: Int = 32 * 1_024 * 1_024

    enum Failure: Error {
        /// The checkpoint does not have this record yet.
        case unsigned(Sequence)
        case refused(Refusal)
    }

    private struct Candidate: Sendable {
        let record: RemovalProofs.Record
        let ranges: [RemovalRange]
        let erased: [Sequence]
    }

    private let period: Range<Sequence>
    private let treeSize: UInt64
    private(set) var proofs: RemovalProofs
    /// Removed events of the period that have no record yet.
    private var unproven: SequenceSet = .init()
    /// Those of them whose content is still stored: only their erasure can prove them.
    private var unprovenHidden: SequenceSet = .init()
    /// The sequences whose stubs are known, once `unread` is empty.
    private var covered: Range<Sequence>
    private var unread: [Range<Sequence>]
    /// Records that wait for the stubs of their ranges; the newest one last.
    private var candidates: [Candidate] = []
    /// Records from here on were looked at; nil before the first read.
    private var searchedFrom: Sequence?
    /// Records of `proofs` that have their path.
    private var pathCount: Int = 0

    /// `period`: without the events that show its ends. `treeSize`: of the export's checkpoint.
    init(period: Range<Sequence>, treeSize: UInt64) {
        self.period = period
        self.treeSize = treeSize
        proofs = RemovalProofs(period: period)
        covered = period
        unread = period.isEmpty ? [] : [period]
    }

    var heldBytes: Int { proofs.heldBytes + unproven.heldBytes + unprovenHidden.heldBytes }

    /// The next read; nil once all records are found.
    var nextRead: SliceRequest? {
        var filter = EventFilter()
        filter.resources = .administration
        if let range = unread.first {
            return SliceRequest(
                from: range.lowerBound, until: range.upperBound, form: .removed,
                byteLimit: GatewayLimits.pageBytes, filter: filter)
        }
        guard let first = firstUnproven else { return nil }
        var request = SliceRequest(
            from: first, until: searchedFrom, form: .removalRecords,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        request.isFalling = true
        return request
    }

    /// The next inclusion path to fetch, after the reads; nil once all are there.
    var nextPath: TreeItem? {
        guard pathCount < proofs.records.count else { return nil }
        return .inclusionPath(proofs.records[pathCount].sequence, size: treeSize)
    }

    private var firstUnproven: Sequence? {
        [unproven.first, unprovenHidden.first].compactMap { $0 }.min()
    }

    // MARK: Responses

    /// Takes the response to `nextRead`.
    mutating func take(_ slice: Slice) throws(Failure) {
        if unread.isEmpty { try takeRecords(slice) } else { try takeRemoved(slice) }
        while unread.isEmpty, let candidate = candidates.last {
            if try consider(candidate) { candidates.removeLast() }
        }
        try checkMemory()
        if unread.isEmpty, let first = firstUnproven, let searchedFrom, searchedFrom <= first {
            throw .refused(refusal(ofUnproven: first))
        }
    }

    private func checkMemory() throws(Failure) {
        guard heldBytes > Self.byteLimit else { return }
        let detail: String = "too many removed events for one file: export shorter periods"
        throw .refused(Refusal.judging([ParameterFault("complete", .notAllowed, detail)]))
    }

    /// Takes the response to `nextPath`.
    mutating func take(path bytes: [UInt8]) throws(Refusal) {
        guard bytes.count % Digest.byteCount == 0 else { throw Refusal(.applicationCrash) }
        proofs.records[pathCount].path = stride(from: 0, to: bytes.count, by: Digest.byteCount).map
        {
            Digest(Array(bytes[$0..<($0 + Digest.byteCount)]))
        }
        pathCount += 1
    }

    private mutating func takeRemoved(_ slice: Slice) throws(Failure) {
        var cursor = ByteCursor(0..<slice.rows.count)
        for place in slice.places {
            let sequence: Sequence = place.sequence
            guard let row = try? cursor.integer(slice.rows.span, as: UInt8.self),
                let mark = RemovalMark(rawValue: row)
            else { throw .refused(Refusal(.applicationCrash)) }
            if mark == .expired {
                guard let count = try? cursor.integer(slice.rows.span, as: UInt32.self),
                    sequence < slice.head.next
                else { throw .refused(Refusal(.applicationCrash)) }
                let sequences: Range<Sequence> = sequence..<sequence.advanced(by: Int(count))
                proofs.expired.insert(sequences)
                unproven.insert(sequences.clamped(to: period))
                // Memory is checked for each range: one slice can have a hundred million events.
                try checkMemory()
                continue
            }
            if mark == .compacted { proofs.compacted.insert(sequence) }
            if mark == .erased { proofs.erased.insert(sequence) }
            guard period.contains(sequence) else { continue }
            if mark == .hidden {
                unprovenHidden.insert(sequence)
            } else {
                unproven.insert(sequence)
            }
        }
        let end: Sequence = unread.removeFirst().upperBound
        if slice.head.next < end { unread.insert(slice.head.next..<end, at: 0) }
    }

    private mutating func takeRecords(_ slice: Slice) throws(Failure) {
        let bytes: Span<UInt8> = slice.rows.span
        var leaf = Leaf(hash: SHA256())
        var offset: Int = 0
        var found: [Candidate] = []
        for place in slice.places {
            guard let record = try? RecordView(decoding: bytes, at: offset, end: bytes.count) else {
                throw .refused(Refusal(.applicationCrash))
            }
            offset = record.range.upperBound
            let sequence: Sequence = place.sequence
            var line: [UInt8] = []
            EvidenceRow.appendSigned(
                record, in: bytes, sequence: sequence, recordedAt: place.startedAt, leaf: &leaf,
                to: &line)
            found.append(
                Candidate(
                    record: RemovalProofs.Record(sequence: sequence, line: line),
                    ranges: RemovalRecord(record, in: bytes, sequence: sequence)?.ranges ?? [],
                    erased: RemovalRecord.erasedSequences(
                        of: record, in: bytes, sequence: sequence) ?? []))
        }
        candidates = found.reversed()
        searchedFrom = slice.head.next
    }

    // MARK: Records

    /// Takes the record if it proves something new. False if more stubs have to be read first.
    private mutating func consider(_ candidate: Candidate) throws(Failure) -> Bool {
        let ranges: [RemovalRange] = candidate.ranges.filter { unproven.intersects($0.sequences) }
        for range in ranges { cover(range.sequences) }
        guard unread.isEmpty else { return false }
        var record: RemovalProofs.Record = candidate.record
        record.ranges = ranges.filter(matchesStubs).map(\.sequences)
        let named: [Sequence] = candidate.erased.filter {
            unproven.contains($0) || unprovenHidden.contains($0)
        }
        guard !record.ranges.isEmpty || !named.isEmpty else { return true }
        guard record.sequence.value < treeSize else { throw .unsigned(record.sequence) }
        for range in record.ranges { unproven.remove(range) }
        for sequence in named {
            proofs.named.insert(sequence)
            unproven.remove(sequence..<sequence.advanced(by: 1))
            unprovenHidden.remove(sequence..<sequence.advanced(by: 1))
        }
        proofs.add(record)
        return true
    }

    /// A bitmap is of a whole segment, which may reach beyond the period.
    private mutating func cover(_ range: Range<Sequence>) {
        let wider: Range<Sequence> =
            min(range.lowerBound, covered.lowerBound)..<max(range.upperBound, covered.upperBound)
        unread += [wider.lowerBound..<covered.lowerBound, covered.upperBound..<wider.upperBound]
            .filter { !$0.isEmpty }
        covered = wider
    }

    private func matchesStubs(_ range: RemovalRange) -> Bool {
        RemovalBitmaps(
            compacted: proofs.compacted.bitmap(of: range.sequences),
            erased: proofs.erased.bitmap(of: range.sequences),
            expired: proofs.expiredBitmap(of: range.sequences), matching: range) != nil
    }

    private func refusal(ofUnproven sequence: Sequence) -> Refusal {
        guard !unprovenHidden.contains(sequence) else {
            return Refusal(
                .notReady,
                "Event \(sequence) is being erased, and the record of its erasure does not name it. "
                    + "Try again when `daybook status` shows no erasure under way.")
        }
        return Refusal(
            .notReady,
            "Event \(sequence) was removed, and no removal record matches its segment. Try again "
                + "when the compaction, or the recording after an upgrade or a restore, has ended. "
                + "If this lasts, check the leader's data directory with `daybook verify`.")
    }
}
