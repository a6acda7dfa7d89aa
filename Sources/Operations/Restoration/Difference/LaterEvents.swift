import Bytes
import Crypto
import Ledger
package import Records
import RevisionTables
import SegmentInspection
package import SegmentLog

// Invariants:
// - an event whose erasure is in force in any of the stores is in no result
// - all results follow from the logs, so work that was interrupted is found again
// - of an event's revisions, only the one that was posted last may replace a current one
// - memory holds the revisions of one part of the events, and one bit for each other revision

/// The revisions that old stores recorded after their logs parted from the present one's.
package struct LaterEvents<Source: Disk> {
    /// The revisions that an old store has to give.
    struct Missing {
        /// One bit for each sequence from the fork on.
        fileprivate var bits: [UInt64] = []
        fileprivate(set) var eventCount: Int = 0
        fileprivate(set) var revisionCount: Int = 0
    }

    /// A token or user whose revisions are recovered, and which no earlier recovery has recorded.
    package struct Writer {
        package let id: String
        /// Its name or address; empty if the store has forgotten it.
        package let name: String
        let isUser: Bool
        package fileprivate(set) var count: UInt64 = 0
    }

    private struct Position: Hashable {
        let store: Int
        let sequence: Sequence
    }

    /// The missing revisions of one segment, as places in its bytes.
    private struct PendingRecords {
        var bytes: [UInt8] = []
        var places: ArraySlice<(moment: Moment, range: Range<Int>)> = []
    }

    /// More revisions are compared in several passes, up to `passLimit`.
    private static var entriesPerPass: UInt64 { 500_000 }
    private static var passLimit: UInt64 { 8 }

    private let history: StoreHistory<Source>
    private let isRecovered: [Bool]
    private let erased: Set<Digest>
    private let seed: RevisionKey.Seed = .init(UInt64.random(in: 0...(.max)))
    private(set) var missing: [Missing]
    /// The missing revisions that have to become current, each with its event's highest number.
    private var newest: [Position: Revision] = [:]
    private var allWriters: [Writer] = []
    private var writerOffsets: [[UInt8]: UInt32] = [:]
    /// Users' starts without a stop, each with the sequence of its copy in the present store.
    private var openRuns: [Position: Sequence?] = [:]
    /// The first and last recovered revision in the present store that no recovery has recorded.
    private var unrecorded: ClosedRange<Sequence>?

    init(in history: StoreHistory<Source>, recovering stores: Set<Int>, erased: Set<Digest>) throws
    {
        (self.history, self.erased) = (history, erased)
        isRecovered = history.stores.indices.map(stores.contains)
        missing = history.stores.map { _ in Missing() }
        let oldCount = history.stores.dropFirst().reduce(0) {
            $0 + $1.log.nextSequence.value - min($1.fork.sequence.value, $1.log.nextSequence.value)
        }
        let passes = Int(min(2 * oldCount / Self.entriesPerPass + 1, Self.passLimit))
        for pass in 0..<passes where oldCount > 0 {
            var entries: [RevisionEntry] = []
            entries.reserveCapacity(min(Int(clamping: oldCount * 2), 1 << 26) / passes + 1_024)
            let isInPass = { (event: Int) in Int(event.magnitude % UInt(passes)) == pass }
            for store in history.oldIndices { try read(store, where: isInPass, into: &entries) }
            let events = Set(entries.lazy.filter { stores.contains(Int($0.store)) }.map(\.event))
            guard !events.isEmpty else { continue }
            try read(0, where: events.contains, into: &entries)
            entries.sort { ($0.event, $0.moment) < ($1.event, $1.moment) }
            compare(entries)
        }
    }

    // MARK: Comparing

    private mutating func read(
        _ index: Int, where isWanted: (Int) -> Bool, into entries: inout [RevisionEntry]
    ) throws {
        let (store, hash) = (history.stores[index], SHA256())
        let closers = [store.ledger.retention, history.present.ledger.retention]
        let checksMarks = index > 0 && (!erased.isEmpty || closers.contains(where: \.hasClosed))
        var digests = RecordDigests()
        try store.log.forEachEvent(from: store.fork.sequence) { stored, sequence, time, bytes in
            guard let (id, _) = LostRevisions.revision(of: stored, in: bytes),
                case let event = RevisionKey(id.span, 0..<id.count, seed: seed).hashValue,
                isWanted(event)
            else { return }
            if checksMarks, case let mark = store.log.mark(of: id),
                erased.contains(mark) || closers.contains(where: { $0.isClosed(mark) })
            {
                return
            }
            var entry = RevisionEntry(
                event: event, store: index, moment: store.moment(of: sequence, at: time))
            switch stored {
            case .record(let record):
                entry.read(record, in: bytes, &digests, hash)
                if isRecovered[index] { entry.writer = writer(of: record, in: bytes, store) }
            case .stub(let stub) where index == 0: entry.read(stub)
            case .stub, .pruned: return
            }
            // A recovered revision is as old as its store, which may be deleted by now.
            if entry.marks.contains(.quiet), let recovery = store.recovery(of: sequence) {
                entry.marks.insert(.recovered)
                let last = Timestamp(microseconds: .max)
                entry.moment = Moment(
                    raised: recovery.historyEnd, recorded: last, sequence: sequence)
            }
            entries.append(entry)
        }
    }

    private mutating func writer(
        of record: RecordView, in bytes: [UInt8], _ store: StoreHistory<Source>.Store
    ) -> UInt32 {
        // A session's user follows the session's id.
        let text = Array(bytes[record.writtenBy].suffix(16))
        if let known = writerOffsets[text] { return known }
        let directory = store.ledger.directory
        let user = Records.Writer.user(bytes.span, record.writtenBy)
        let token = Records.Writer.credential(bytes.span, record.writtenBy).flatMap(directory.token)
        let name = user.flatMap(directory.user)?.email ?? token?.name ?? ""
        allWriters.append(
            Writer(id: String(decoding: text, as: UTF8.self), name: name, isUser: user != nil))
        writerOffsets[text] = UInt32(allWriters.count - 1)
        return UInt32(allWriters.count - 1)
    }

    private mutating func compare(_ entries: [RevisionEntry]) {
        let forks = history.stores.map(\.fork.sequence)
        var start = 0
        while start < entries.count {
            let end =
                entries[start...].firstIndex { $0.event != entries[start].event } ?? entries.count
            var group = ArraySlice(Array(entries[start..<end]))
            start = end
            guard group.contains(where: { isRecovered[Int($0.store)] }) else { continue }
            let event = EventComparison(&group, forks: forks, isRecovered: isRecovered)
            var lacking = event.originals.filter { $0.copy == nil }.map(\.old)
            add(originalsOf: event)
            if let source = replacement(in: event, group, forks) {
                newest[Position(store: Int(source.store), sequence: source.sequence)] =
                    event.highest
                // An old store may have returned to content that the present one has.
                if event.copy(of: source.content) != nil { lacking.append(source) }
            }
            for old in lacking { add(missing: old) }
            for store in Set(lacking.map(\.store)) { missing[Int(store)].eventCount += 1 }
        }
    }

    /// The revision of an old store that has to replace the current one, if any.
    private func replacement(
        in event: EventComparison, _ group: ArraySlice<RevisionEntry>, _ forks: [Sequence]
    ) -> RevisionEntry? {
        guard let content = event.newest?.content, content != event.current?.content else {
            return nil
        }
        let source = group.first { $0.content == content && isRecovered[Int($0.store)] }
        guard let copy = event.copy(of: content) else { return source }
        guard let current = event.current, !current.marks.contains(.compacted) else { return nil }
        // A revision that a client has made current in the present cluster stays so.
        let isReplaceable =
            current.marks.contains(.quiet) || copy.marks.isSuperset(of: [.lateStart, .quiet])
            || current.sequence < max(history.ownStart, forks.max() ?? .zero)
        return isReplaceable ? source : nil
    }

    private mutating func add(missing old: RevisionEntry) {
        let store = Int(old.store)
        let offset = Int(old.sequence.value - history.stores[store].fork.sequence.value)
        while missing[store].bits.count <= offset / 64 { missing[store].bits.append(0) }
        missing[store].bits[offset / 64] |= 1 << UInt64(offset % 64)
        missing[store].revisionCount += 1
    }

    private mutating func add(originalsOf event: EventComparison) {
        for (old, copy) in event.originals {
            let store = Int(old.store)
            if let copy {
                guard copy.marks.contains(.quiet), copy.sequence >= history.ownStart,
                    history.present.recovery(of: copy.sequence) == nil
                else { continue }
                let (first, last) = (unrecorded?.lowerBound, unrecorded?.upperBound)
                unrecorded =
                    min(first ?? .greatest, copy.sequence)...max(last ?? .zero, copy.sequence)
            }
            allWriters[Int(old.writer)].count += 1
            if allWriters[Int(old.writer)].isUser, event.newest?.content == old.content,
                !old.marks.contains(.hasStop)
            {
                openRuns[Position(store: store, sequence: old.sequence)] = .some(copy?.sequence)
            }
        }
    }

    // MARK: Results

    /// The most frequent comes first.
    package var writers: [Writer] {
        allWriters.filter { $0.count > 0 }.sorted { ($1.count, $0.id) < ($0.count, $1.id) }
    }

    /// The record of the recovered revisions that have none yet. `posted` spans those that this run has
    /// recorded, and `postedRuns` are the open runs among them.
    package func record(posted: ClosedRange<Sequence>?, postedRuns: [Sequence], skipsErasures: Bool)
        -> RecoveryRecord
    {
        let stores = history.oldIndices.filter { isRecovered[$0] }.map { history.stores[$0] }
        let ends = [unrecorded, posted].compactMap(\.self).flatMap {
            [$0.lowerBound, $0.upperBound]
        }
        var record = RecoveryRecord(
            sequences: (ends.min() ?? .zero)..<(ends.max()?.advanced(by: 1) ?? .zero),
            historyEnd: stores.map(\.end).max() ?? .absent, skipsErasures: skipsErasures)
        record.clusters = Set(stores.map { "\($0.log.clusterID.publicName)" }).sorted()
        record.writers = writers.map { .init(id: $0.id, revisions: $0.count) }
        record.openRuns = (openRuns.values.compactMap(\.self) + postedRuns).sorted()
        return record
    }

    /// The unique_ids of the runs that users have begun, and can no longer end once they are recovered.
    package func openRunIDs() throws -> [String] {
        var ids: [String] = []
        for (index, store) in history.stores.enumerated() {
            let first = openRuns.keys.filter { $0.store == index }.map(\.sequence).min()
            try store.log.forEachEvent(from: first ?? .greatest) { stored, sequence, _, bytes in
                guard openRuns[Position(store: index, sequence: sequence)] != nil,
                    case .record(let record) = stored
                else { return }
                ids.append(String(decoding: bytes[record.uniqueID], as: UTF8.self))
            }
        }
        return ids
    }

    /// Calls `body` with each missing revision as JSON, in the order in which they were first recorded.
    /// One that has to become current comes with its event's highest number. Reads only old stores.
    package func forEachMissing(
        _ body: (_ row: [UInt8], _ replacing: Revision?, _ isOpenRun: Bool) throws -> Void
    ) throws {
        var files = history.stores.map { $0.log.segments(from: $0.fork.sequence)[...] }
        var pending = history.stores.map { _ in PendingRecords() }
        while true {
            for store in history.oldIndices where !missing[store].bits.isEmpty {
                while pending[store].places.isEmpty, let file = files[store].popFirst() {
                    pending[store] = PendingRecords()
                    pending[store] = try missingRecords(in: file, of: store)
                }
            }
            let heads = pending.enumerated().compactMap { store, records in
                records.places.first.map { (moment: $0.moment, store: store) }
            }
            guard let next = heads.min(by: { $0.moment < $1.moment }) else { return }
            let range = pending[next.store].places.removeFirst().range
            let bytes = pending[next.store].bytes
            let record = try RecordView(
                decoding: bytes.span, at: range.lowerBound, end: range.upperBound)
            var row: [UInt8] = []
            EventRow.appendUnrecorded(record, in: bytes.span, to: &row)
            let position = Position(store: next.store, sequence: next.moment.sequence)
            try body(row, newest[position], openRuns[position] != nil)
        }
    }

    private func missingRecords(in file: SegmentFile, of index: Int) throws -> PendingRecords {
        let (store, bits) = (history.stores[index], missing[index].bits)
        var records = PendingRecords()
        try store.log.forEachEvent(in: file) { stored, sequence, time, bytes in
            guard sequence >= store.fork.sequence, case .record(let record) = stored,
                case let offset = Int(sequence.value - store.fork.sequence.value),
                offset / 64 < bits.count, bits[offset / 64] >> UInt64(offset % 64) & 1 == 1
            else { return }
            records.bytes = bytes
            records.places.append((store.moment(of: sequence, at: time), record.range))
        }
        return records
    }
}
