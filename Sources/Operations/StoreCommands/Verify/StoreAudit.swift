import Bytes
import CommandLine
import Crypto
import Diagnosis
import JSON
import Linux
import Records
import Restoration
import SegmentInspection
import SegmentLog
import Transparency

/// One pass over the events of a backup or a node: computes the Merkle root from events and stubs,
/// and checks what the leaves do not cover. Never reads the tree files.
struct StoreAudit {
    /// Something in a segment that is known to be false.
    struct Finding {
        let file: String
        /// No earlier event is affected.
        let firstSequence: UInt64
        let reason: String

        var report: FileReport { FileReport(file, 0, "segment", [Damage(0..<0, reason)]) }
    }

    /// The segment at which the pass ended early.
    private(set) var unreadable: Finding?
    private(set) var nextSequence: UInt64 = 0
    private(set) var stubs: StubAccount
    /// The sequence of the newest record that a backup of all earlier events has finished.
    private(set) var backupRecord: UInt64?
    /// Events whose UTC times depend on their application's settings.
    private(set) var unzonedCount: UInt64 = 0
    private(set) var implausibleTimes: SequenceList = .init()
    /// Unsigned fields that contradict the signed ones.
    private var wrongFields: [Finding] = []
    private var wrongTimesHere: SequenceList = .init()
    private var wrongDigestsHere: SequenceList = .init()
    private var digests: RecordDigests = .init()
    private var baseline: BaselineTracking
    /// The newest compaction whose end is in this copy of the log.
    private var lastCompaction: LogIndex = .zero
    /// The recording time of the last event whose time is signed.
    private var lastRecordedAt: Timestamp?
    private var builder: RootBuilder
    private var leaf: Leaf = .init(hash: SHA256())
    private let times: StoredTimeCheck = .init()
    /// The sequences that a restore gives up because of damage, in log order.
    var lost: [Range<Sequence>] = []

    /// Reads a directory, whose node may run. The checkpoint covers the first `signedSize` events.
    static func run(
        on disk: DirectoryDisk, pieces: PieceChain?, roots: [TreeRoot], signedSize: UInt64
    ) throws(DiskError) -> StoreAudit {
        var attemptsLeft: Int = 5
        while true {
            let files = try SegmentFiles(disk: disk)
            var state: StateTableFile?
            if let last = files.manifest?.segments.last {
                state = try? StateTableFile.load(last, from: disk, SHA256())
            }
            var audit = StoreAudit(
                state: state, of: files.manifest, roots: roots, signedSize: signedSize)
            for file in files.segments where audit.unreadable == nil {
                audit.read(file, from: disk)
            }
            for segment in pieces?.segments ?? [] where audit.unreadable == nil {
                audit.read(segment.file, bytes: try segment.bytes(on: disk), from: disk)
            }
            attemptsLeft -= 1
            guard audit.unreadable != nil, attemptsLeft > 0, try SegmentFiles(disk: disk) != files
            else { return audit }
        }
    }

    /// `state` is the table of the manifest's last segment.
    init(state: StateTableFile?, of manifest: Manifest?, roots: [TreeRoot], signedSize: UInt64) {
        let retention = StoredRetention(state, clusterID: manifest?.clusterID)
        baseline = BaselineTracking(
            wasComplete: retention.hasBaseline, at: manifest?.lastIndex ?? .zero)
        stubs = StubAccount(
            signedSize: signedSize, hidden: retention.hidden,
            erasureRounds: retention.erasureRounds)
        builder = RootBuilder(expecting: roots)
    }

    // MARK: Results

    /// The roots that the events do not lead to.
    var contradicted: [TreeRoot] { builder.contradicted }

    /// Whether the root's size lies among pruned events, so that it could not be compared.
    func isUnchecked(_ root: TreeRoot) -> Bool { builder.isUnchecked(root) }

    /// In log order. Stubs are judged only if all records after them were read.
    var findings: [Finding] {
        let judged = stubs.segments.filter { unreadable == nil && !mayHaveLostRecord($0) }
        let removals = judged.compactMap(tampering)
        return (wrongFields + removals).sorted { $0.firstSequence < $1.firstSequence }
    }

    /// Stubs without a record that the `lost` events may explain.
    var unprovenRemovals: [Finding] {
        stubs.segments.filter(mayHaveLostRecord).compactMap(tampering)
    }

    private func mayHaveLostRecord(_ segment: StubAccount.Segment) -> Bool {
        lost.last?.upperBound ?? .zero > segment.file.descriptor?.firstSequence ?? .zero
    }

    /// Whether the segment names a compaction that has not ended in this copy of the log.
    func isNewerThanLog(_ segment: StubAccount.Segment) -> Bool {
        segment.file.descriptor?.compaction?.compaction ?? .zero > lastCompaction
    }

    /// Whether this copy of the log must have a record for the segment's stubs. A backup can hold a
    /// segment that was compacted after the backup's last entry.
    func mustBeRecorded(_ segment: StubAccount.Segment) -> Bool {
        baseline.isComplete && !isNewerThanLog(segment)
    }

    private func tampering(_ segment: StubAccount.Segment) -> Finding? {
        guard mustBeRecorded(segment) else { return nil }
        let erased = SequenceList(
            stubs.erased(in: segment, with: .missing).map { $0..<($0 + 1) })
        if let reason = unexplainedRemoval(in: segment) {
            return Finding(
                file: segment.file.name, firstSequence: segment.span.lowerBound,
                reason: "\(reason) among \(SequenceList([segment.span]).text)")
        }
        return erased.first.map { first in
            Finding(
                file: segment.file.name, firstSequence: first,
                reason: "events were removed without a record: no erasure names \(erased.text)")
        }
    }

    private func unexplainedRemoval(in segment: StubAccount.Segment) -> String? {
        if segment.expired.count > 0, segment.expired.evidence == .missing {
            return "events were removed without a record: no expiry left these gaps"
        }
        if stubs.hasExpiredEarly(segment) {
            return "events were removed too early: no expiry has a time bound after those"
        }
        guard segment.compacted.count > 0, segment.compacted.evidence == .missing else {
            return nil
        }
        return "events were removed without a record: no compaction left these tombstones"
    }

    // MARK: Segments

    /// Leaves out the events before `sequence`. Only for an audit without roots.
    mutating func skip(to sequence: Sequence) { nextSequence = sequence.value }

    /// Reads the next segment; `name` replaces the name of its file, and `bytes` its contents.
    mutating func read(
        _ file: SegmentFile, named name: String? = nil, bytes: [UInt8]? = nil,
        from disk: DirectoryDisk
    ) {
        let start: UInt64 = nextSequence
        do throws(ReadFailure) {
            if let bytes {
                try add(bytes, of: file)
            } else if let descriptor = file.descriptor {
                try read(file, descriptor, named: name ?? file.name, from: disk)
            } else {
                try readTail(file, from: disk)
            }
        } catch {
            unreadable = Finding(file: file.name, firstSequence: start, reason: error.withoutFile)
        }
        stubs.endSegment()
        for (field, wrong) in [("UTC times", wrongTimesHere), ("digests", wrongDigestsHere)] {
            guard let first = wrong.first else { continue }
            let reason: String =
                "the stored \(field) of these events are not those of their signed text: "
            wrongFields.append(
                Finding(file: file.name, firstSequence: first, reason: reason + wrong.text))
        }
        (wrongTimesHere, wrongDigestsHere) = (SequenceList(), SequenceList())
    }

    private mutating func read(
        _ file: SegmentFile, _ descriptor: SegmentDescriptor, named name: String,
        from disk: DirectoryDisk
    ) throws(ReadFailure) {
        var walk: SegmentWalk<DirectoryDisk> = try SegmentWalk(
            disk, file: name, byteCount: descriptor.byteCount,
            expected: descriptor.header(after: file.previous))
        // Bitmaps get a bit for each event that the manifest claims. A byte of a pruned run stands
        // for fewer than eight.
        let byteCount: Int = (try? disk.byteCount(of: name)) ?? 0
        let limit: UInt64 = UInt64(byteCount) * (descriptor.hasExpiry ? 8 : 1)
        guard descriptor.nextSequence.value - descriptor.firstSequence.value <= limit
        else { throw walk.corrupt(.otherEntries) }
        while let step = try walk.next() {
            let window: [UInt8] = walk.window
            do throws(EntryDefect) {
                try add(step.header, at: step.range.lowerBound, in: window.span, of: file)
            } catch { throw walk.corrupt(.entry(error)) }
        }
        guard nextSequence == descriptor.nextSequence.value else {
            throw walk.corrupt(.otherEntries)
        }
    }

    private mutating func readTail(
        _ file: SegmentFile, from disk: DirectoryDisk
    ) throws(ReadFailure) {
        let bytes: [UInt8]
        do { bytes = try SegmentBytes.read(file, from: disk) } catch { throw .disk(error) }
        try add(bytes, of: file)
    }

    private mutating func add(_ bytes: [UInt8], of file: SegmentFile) throws(ReadFailure) {
        if let descriptor = file.descriptor,
            descriptor.nextSequence.value - descriptor.firstSequence.value > 8 * UInt64(bytes.count)
        {
            throw .corrupt(file: file.name, offset: 0, defect: .otherEntries)
        }
        var entries = SegmentEntries(bytes.span, file: file)
        while let step = entries.next(bytes.span) {
            switch step {
            case .damage(let range, let defect):
                throw .corrupt(file: file.name, offset: range.lowerBound, defect: defect)
            case .entry(let entry, let offset):
                do throws(EntryDefect) {
                    try add(entry, at: offset, in: bytes.span, of: file)
                } catch { throw .corrupt(file: file.name, offset: offset, defect: .entry(error)) }
            }
        }
    }

    // MARK: Entries

    private mutating func add(
        _ entry: EntryHeader, at offset: Int, in bytes: Span<UInt8>, of file: SegmentFile
    ) throws(EntryDefect) {
        guard entry.firstSequence.value == nextSequence else { throw .record(offset: offset) }
        var records = StoredRecords(entry, at: offset)
        while let stored = try records.next(bytes) {
            let (sequence, recordedAt) = (records.sequence, records.recordedAt)
            switch stored {
            case .record(let record):
                add(record, in: bytes, at: sequence, recordedAt: recordedAt)
                let isOmitted =
                    file.descriptor?.compaction != nil
                    && RecordDigests.isOmitted(from: record, in: bytes)
                if !isOmitted, !digests.matches(record, in: bytes) {
                    wrongDigestsHere.append(sequence.value)
                }
                guard !builder.isDone else { break }
                builder.append(
                    leaf.hash(of: record, in: bytes, sequence: sequence, recordedAt: recordedAt))
            case .stub(let stub):
                // Readers take both from the entry, and the signature covers those of the leaf.
                guard stub.sequence == sequence, stub.recordedAt == recordedAt else {
                    throw .record(offset: offset)
                }
                stubs.add(stub, at: sequence, in: file)
                if !builder.isDone { builder.append(leaf.hash(entry: stub.leafEntry)) }
            case .pruned(let run):
                if !lost.contains(where: { $0.contains(sequence) }) {
                    stubs.add(run, after: lastRecordedAt, in: file)
                }
                for subtree in run.subtrees where !builder.isDone {
                    builder.append(subtree.hash, height: subtree.height)
                }
                nextSequence += UInt64(run.count)
                continue
            }
            lastRecordedAt = recordedAt
            nextSequence += 1
        }
        guard
            entry.kind == .compact || entry.kind == .compactDone || entry.kind == .compactAbandoned
        else { return }
        try addCompaction(entry, at: offset, in: bytes)
    }

    private mutating func add(
        _ record: RecordView, in bytes: Span<UInt8>, at sequence: Sequence, recordedAt: Timestamp
    ) {
        if record.resource == .administration {
            stubs.add(record, in: bytes, at: sequence, recordedAt: recordedAt)
            if let removal = RemovalRecord(record, in: bytes, sequence: sequence) {
                baseline.add(removal)
            }
            if bytes.copy(record.uniqueID).elementsEqual("backups/finish".utf8),
                let notes = record.notes,
                let details = try? JSONAnswer(bytes.copy(notes)),
                UInt64(details.text("last_sequence", details.document.root)) == sequence.value &- 1
            {
                backupRecord = sequence.value
            }
        }
        switch times.check(record, in: bytes) {
        case .exact: break
        case .possible: unzonedCount += 1
        case .implausible: implausibleTimes.append(sequence.value)
        case .wrong: wrongTimesHere.append(sequence.value)
        }
    }

    private mutating func addCompaction(
        _ entry: EntryHeader, at offset: Int, in bytes: Span<UInt8>
    ) throws(EntryDefect) {
        var start: Int = offset + entry.bodyRange.lowerBound
        let end: Int = offset + entry.bodyRange.upperBound
        var remaining: Int = entry.recordCount
        while remaining > 0 {
            let head = try StoredHead(decoding: bytes, at: start, end: end)
            start = head.range.upperBound
            remaining -= head.sequenceCount
        }
        var cursor = ByteCursor(start..<end)
        guard let payload = try? ControlPayload(entry.kind, &cursor, bytes) else { return }
        baseline.add(payload, at: entry.index)
        if case .compactDone(let compaction, _, _, _) = payload {
            lastCompaction = max(lastCompaction, compaction)
        }
    }
}

extension ReadFailure {
    /// Why a segment cannot be read, without its name.
    var withoutFile: String {
        switch self {
        case .disk(let error): SystemError(call: error.operation, code: error.code).text
        case .corrupt(_, let offset, let defect): "at offset \(offset): \(defect.text)"
        }
    }
}
