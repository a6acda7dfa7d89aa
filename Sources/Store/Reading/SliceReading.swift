import Bytes
import ExportFormat
import PeerWire
import Records
import RevisionTables
import SegmentLog

// Invariants:
// - records are looked at in the order of the reading, each once; `next` stands behind the last one
// - a match that the archived revisions know to be replaced is not found

/// One job on its way through the files. It is not copyable, because the optimizer would otherwise copy
/// it for each record.
struct SliceReading: ~Copyable {
    /// An error that ends the read early.
    enum Obstacle: Error {
        /// An entry of the piece cannot be read.
        case entry(ReadJob.Piece, ReadDamage)
        /// A table of revisions cannot be read.
        case index
    }

    private typealias Damage = ReadDamage

    let job: ReadJob
    private let source: any EntrySource
    let filter: EventFilter
    private let compiled: CompiledFilter
    private let candidates: ColumnCandidates?
    private let unfiltered: UnfilteredRows?
    /// Bytes that the filter's tests have read.
    private var filterBytes: Int = 0
    let options: ExportOptions
    private let isFalling: Bool
    private let matchLimit: Int
    private let byteLimit: Int
    /// Bytes of entries that may still be read.
    private var room: Int
    /// Read last: matches that are named often come from one.
    private var lastRead: Entry?
    var bookmark: Bookmark?
    /// A record of an entry that a rising reading came to. The next one that is named may be behind it.
    private var reached: (entry: LogIndex, sequence: Sequence, offset: Int)?
    private var isIndexDamaged = false
    private var ownerCheck: OwnerCheck?
    /// Matches whose other revisions the node's loop will have to look up.
    private var lookups: Int = 0
    var found = FoundMatches()
    /// When the newest event of the last match of expired events was recorded.
    var lastExpiredAt: Timestamp = .absent
    /// Where the next slice goes on.
    private(set) var next: Sequence

    init(_ job: ReadJob, _ source: any EntrySource) {
        self.job = job
        self.source = source
        filter = job.request.filter
        compiled = CompiledFilter(job.request.filter)
        candidates = ColumnCandidates(job, source)
        ownerCheck = job.ownerCheck
        options = job.request.export
        isFalling = job.request.isFalling
        let isSettled = filter.newestBefore != nil
        let settled = ReadJob.settledMatches / (job.isUnindexed ? 16 : 1)
        let asked = Int(job.request.matchLimit)
        // The node's loop later drops matches that revisions in memory supersede, which may be most
        // of them.
        let isOpen = filter.newestBefore.map { $0 > job.indexed } ?? false
        matchLimit = min(
            isOpen ? max(asked, ReadJob.openMatches) : asked,
            // So a table always fits a frame.
            isSettled || job.request.form.isTable ? settled : .max)
        // Pages are several times smaller than their rows. But the node's loop may have to make
        // those of a settled slice.
        let shrinkage: Int = options.isParquet && !isSettled ? 4 : 1
        byteLimit = min(Int(job.request.byteLimit) * shrinkage, ReadJob.rowBytes)
        unfiltered =
            candidates == nil
            ? UnfilteredRows(job, compiled, matchLimit: matchLimit, byteLimit: byteLimit) : nil
        room = job.entryLimit
        next = job.head.next
    }

    mutating func run(_ leaf: inout Leaf) throws(Obstacle) {
        defer { found.fillHashes() }
        for piece in job.pieces {
            guard hasRoom, room > 0 else {
                next = piece.records.start(isFalling: isFalling)
                return
            }
            var stop: Sequence?
            do throws(Damage) { stop = try read(piece, &leaf) } catch {
                guard job.endsAtDamage, !found.matches.isEmpty,
                    let lost = error.sequences(in: piece)
                else { throw .entry(piece, error) }
                stop = isFalling ? lost.upperBound : lost.lowerBound
            }
            guard !isIndexDamaged else { throw .index }
            if let stop {
                next = stop
                return
            }
        }
    }

    private var hasRoom: Bool {
        found.matches.count < matchLimit && found.rows.count < byteLimit
            && lookups < ReadJob.listedEvents && filterBytes < ReadJob.filterBytes
            && candidates?.isExhausted != true
    }

    // MARK: Entries

    /// Reads a piece; the sequence to go on with when that was not all.
    private mutating func read(
        _ piece: ReadJob.Piece, _ leaf: inout Leaf
    ) throws(Damage) -> Sequence? {
        switch piece.location {
        case .held(let place, let entry):
            if let entry {
                if lastRead?.header != entry.header {
                    room -= entry.header.byteCount
                    lastRead = entry
                }
                return try read(piece.records, of: entry, &leaf)
            }
            return try read(piece.records, of: self.entry(at: place), &leaf)
        case .archived(let place, let manifest):
            var records: ReadJob.Records = piece.records
            if case .sequences(let range) = records { records = .sequences(skip(in: range)) }
            if case .sequences(let rest) = records, rest.isEmpty { return nil }
            guard try mayMatch(records, of: place, in: manifest) else { return nil }
            let places: SegmentCatalogue
            do { places = try source.places(of: place, in: manifest) } catch {
                throw Damage(error)
            }
            return try read(records, of: places, in: manifest, &leaf)
        }
    }

    /// The rest of an archived range, from the first event that columns do not rule out.
    private func skip(in range: Range<Sequence>) -> Range<Sequence> {
        guard let candidates, hasRoom, room > 0 else { return range }
        return candidates.skip(in: range, matchCount: found.matches.count)
    }

    /// False when surely none of these records of a segment of the archive is wanted.
    private func mayMatch(
        _ records: ReadJob.Records, of place: Int, in manifest: Manifest
    ) throws(Damage) -> Bool {
        guard case .sequences(let range) = records, !job.showsCompacted,
            !job.request.form.isEvidence, !job.erasedRevisions.contains(where: range.contains)
        else { return true }
        let isExport: Bool = job.request.form == .export
        let passes = isExport || ReadJob.passesSegments(filter)
        guard passes || filter.recordedSince != nil || filter.recordedUntil != nil else {
            return true
        }
        do throws(ReadFailure) {
            guard let summary = try source.summary(of: place, in: manifest) else { return true }
            if isExport { return mayExport(range, summary) }
            if job.request.form == .removed {
                return summary.compactedCount > 0 || summary.erasedCount > 0
                    || summary.expiredCount > 0 || job.hidden.contains(where: range.contains)
            }
            if filter.wantsAllAdministration, summary.administrationCount > 0 { return true }
            return summary.mayBeRecorded(for: filter) && (!passes || summary.mayMatch(filter))
        } catch { throw Damage(error) }
    }

    private mutating func read(
        _ records: ReadJob.Records, of places: SegmentCatalogue, in manifest: Manifest,
        _ leaf: inout Leaf
    ) throws(Damage) -> Sequence? {
        guard case .sequences(var rest) = records else {
            let sequence = records.start(isFalling: false)
            let holder: Place = place(holding: sequence, places, manifest)
            return try read(records, of: entry(at: holder), &leaf)
        }
        if let since = filter.recordedSince, !isFalling, !rest.isEmpty,
            !job.request.form.isEvidence, !filter.wantsAllAdministration
        {
            // Entries in front of it are passed by unread.
            let start = max(rest.lowerBound, places.sequence(before: since))
            rest = min(start, rest.upperBound)..<rest.upperBound
        }
        while true {
            rest = skip(in: rest)
            guard !rest.isEmpty else { break }
            guard hasRoom, room > 0 else { return isFalling ? rest.upperBound : rest.lowerBound }
            let sequence = isFalling ? rest.upperBound.advanced(by: -1) : rest.lowerBound
            let place: Place = place(holding: sequence, places, manifest)
            let part = rest.clamped(to: place.header.firstSequence..<place.header.nextSequence)
            if place.header.kind != .pruned || readsPrunedRuns,
                place.header.kind != .events || !skipsAuditEvents,
                let stop = try read(.sequences(part), of: entry(at: place), &leaf)
            {
                return stop
            }
            rest =
                isFalling
                ? rest.lowerBound..<part.lowerBound : part.upperBound..<rest.upperBound
        }
        return nil
    }

    /// Whether entries of audit events can be passed by unread.
    private var skipsAuditEvents: Bool {
        job.request.form == .records && filter.resources == .administration
    }

    private func place(
        holding sequence: Sequence, _ places: SegmentCatalogue, _ manifest: Manifest
    ) -> Place {
        let index = places.index(holding: sequence)
        return places.place(of: index, term: manifest.term(at: index))
    }

    private mutating func entry(at place: Place) throws(Damage) -> Entry {
        if let lastRead, lastRead.header == place.header { return lastRead }
        room -= place.byteCount
        let source: any EntrySource = self.source
        let entry: Entry
        do throws(ReadFailure) {
            if let kept = try bookmark?.entry(at: place, source) {
                entry = kept
            } else {
                entry = try source.entry(at: place)
            }
        } catch { throw Damage(error, at: place) }
        lastRead = entry
        return entry
    }

    // MARK: Records

    /// Reads records of one entry; the sequence to go on with when that was not all.
    private mutating func read(
        _ records: ReadJob.Records, of entry: Entry, _ leaf: inout Leaf
    ) throws(Damage) -> Sequence? {
        do throws(EntryDefect) {
            switch records {
            case .one(let offset?, let sequence):
                let stored = try head(entry, at: offset)
                let range: Range<Sequence> = sequence..<sequence.advanced(by: 1)
                try take(stored, of: entry, sequence, within: range, isNamed: true, &leaf)
                return nil
            case .one(nil, let sequence):
                let range = sequence..<sequence.advanced(by: 1)
                return try read(range, of: entry, isNamed: true, &leaf)
            case .sequences(let range):
                return try read(range, of: entry, isNamed: false, &leaf)
            }
        } catch {
            throw Damage(reason: "entry \(entry.header.index): \(error)")
        }
    }

    private mutating func read(
        _ range: Range<Sequence>, of entry: Entry, isNamed: Bool, _ leaf: inout Leaf
    ) throws(EntryDefect) -> Sequence? {
        var offset = entry.header.bodyRange.lowerBound
        var sequence = entry.header.firstSequence
        if let reached, reached.entry == entry.header.index, reached.sequence <= range.lowerBound {
            (sequence, offset) = (reached.sequence, reached.offset)
        }
        // Records say their length, so a falling reading goes through them before it takes them.
        var passed: [StoredHead] = []
        while sequence < range.upperBound {
            if let unfiltered, sequence >= range.lowerBound {
                try unfiltered.take(
                    from: &sequence, at: &offset, of: entry, until: range.upperBound, into: &found)
                guard sequence < range.upperBound else { break }
            }
            let stored = try head(entry, at: offset)
            let end: Sequence = sequence.advanced(by: stored.sequenceCount)
            if isFalling, end > range.lowerBound {
                passed.append(stored)
            } else if end > range.lowerBound {
                guard hasRoom else { return max(sequence, range.lowerBound) }
                try take(stored, of: entry, sequence, within: range, isNamed: isNamed, &leaf)
            }
            (offset, sequence) = (stored.range.upperBound, end)
        }
        reached = (entry.header.index, sequence, offset)
        while let stored = passed.popLast() {
            guard hasRoom else { return min(sequence, range.upperBound) }
            sequence = sequence.advanced(by: -stored.sequenceCount)
            try take(stored, of: entry, sequence, within: range, isNamed: isNamed, &leaf)
        }
        return nil
    }

    private func head(_ entry: Entry, at offset: Int) throws(EntryDefect) -> StoredHead {
        try StoredHead(
            decoding: entry.bytes.span, at: offset, end: entry.header.bodyRange.upperBound)
    }

    /// Takes one record or stub when it is wanted, or the part of a pruned run that is in `range`.
    private mutating func take(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence, within range: Range<Sequence>,
        isNamed: Bool, _ leaf: inout Leaf
    ) throws(EntryDefect) {
        if stored.resource == .auditEvent, candidates?.visit(sequence) == false { return }
        if try ownerCheck?.passes(stored, of: entry, sequence) == false { return }
        let ordinal = Int(sequence.value - entry.header.firstSequence.value)
        let recordedAt = entry.header.timestamp.advanced(byMicroseconds: ordinal)
        guard stored.resource != .pruned else {
            return try takeRun(stored, of: entry, sequence, recordedAt, within: range)
        }
        switch job.request.form {
        case .evidence, .signedEvidence:
            return try takeEvidence(stored, of: entry, sequence, recordedAt, &leaf)
        case .removed: return takeRemoved(stored, sequence)
        case .removalRecords: return try takeRemovalRecord(stored, of: entry, sequence, recordedAt)
        case .records: return try takeStored(stored, of: entry, sequence, recordedAt)
        case .count, .places, .rows, .summaries, .aggregate, .runs, .moments, .listings,
            .export:
            break
        }
        if try job.removals?.take(stored, of: entry, sequence, recordedAt, into: &found) == true {
            return
        }
        let isExempt: Bool = filter.wantsAllAdministration && stored.resource == .administration
        guard isExempt || filter.accepts(recordedAt: recordedAt) else { return }
        if job.request.form == .moments {
            return keep(sequence, startedAt: recordedAt, rowFrom: found.rows.count)
        }
        let bytes = entry.bytes.span
        let isHidden = !job.hidden.isEmpty && job.hidden.holds(sequence)
        switch stored.resource {
        case .auditEvent, .administration:
            let record = try RecordView(
                decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
            if isHidden {
                let hash = leaf.hash(
                    of: record, in: bytes, sequence: sequence, recordedAt: recordedAt)
                takeErased(sequence, recordedAt, hash, isNamed: isNamed)
            } else if sequence >= matchesFrom, accepts(record, bytes, recordedAt) {
                take(record, bytes, sequence, recordedAt)
            }
        case .stub, .erased:
            let stub = try RecordStub(decoding: bytes, in: stored.range)
            if stored.resource == .erased || isHidden {
                let hash = leaf.hash(entry: stub.leafEntry)
                takeErased(sequence, recordedAt, hash, isNamed: isNamed)
            } else if job.request.form == .export {
                exportCompacted(stub, sequence, &leaf)
            } else if job.showsCompacted, filter.reach.accepts(stub) {
                let start = found.rows.count
                EventRow.appendCompacted(stub, leaf: &leaf, to: &found.rows)
                keep(sequence, rowFrom: start)
            }
        case .expired:
            guard job.request.form == .export, filter.resources != .administration else { return }
            exportExpired(sequence..<sequence.advanced(by: 1), lastRecordedAt: recordedAt)
        case .pruned: break
        }
    }

    /// Takes a wanted record as it is stored, unless it is removed.
    private mutating func takeStored(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence, _ recordedAt: Timestamp
    ) throws(EntryDefect) {
        guard stored.resource == .auditEvent || stored.resource == .administration,
            !job.hidden.holds(sequence), filter.accepts(recordedAt: recordedAt)
        else { return }
        let bytes: Span<UInt8> = entry.bytes.span
        let record = try RecordView(
            decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
        guard accepts(record, bytes, recordedAt) else { return }
        let start: Int = found.rows.count
        found.rows.append(bytes.extracting(stored.range))
        keep(sequence, startedAt: recordedAt, rowFrom: start)
    }

    // MARK: Matches

    mutating func accepts(_ record: RecordView, _ bytes: Span<UInt8>, _ time: Timestamp) -> Bool {
        compiled.accepts(record, in: bytes, recordedAt: time, work: &filterBytes)
    }

    private mutating func takeErased(
        _ sequence: Sequence, _ recordedAt: Timestamp, _ leafHash: Digest, isNamed: Bool
    ) {
        let isNamed = isNamed || job.erasedRevisions.holds(sequence)
        if job.request.form == .export {
            return exportErased(sequence, recordedAt, leafHash, isNamed: isNamed)
        }
        // An erased event has nothing that could be summed.
        guard !job.request.form.isTable,
            filter.acceptsErased(isNamed: isNamed)
        else { return }
        let start = found.rows.count
        if job.request.form == .rows {
            EventRow.appendErased(
                sequence: sequence, recordedAt: recordedAt, leafHash: leafHash, to: &found.rows)
        }
        keep(sequence, rowFrom: start)
    }

    @inline(__always)
    private mutating func take(
        _ record: RecordView, _ bytes: Span<UInt8>, _ sequence: Sequence, _ recordedAt: Timestamp
    ) {
        var key: RevisionKey?
        // An administrative record has its action there, which an audit event may have as its id.
        if let before = filter.newestBefore, record.resource == .auditEvent {
            let own = RevisionKey(bytes, record.uniqueID, seed: job.tables.seed)
            guard !record.isLateStart, !isReplaced(own, sequence, before: before) else { return }
            key = own
        }
        let start = found.rows.count
        switch job.request.form {
        case .count, .places, .moments, .evidence, .signedEvidence, .removed, .removalRecords,
            .records:
            break
        case .export where options.listsRevisions: break
        case .export where options.isParquet:
            ParquetPart.appendDraft(record, in: bytes, recordedAt: recordedAt, to: &found.rows)
            found.expectRows(upTo: byteLimit)
        case .rows, .export:
            found.appendRow(
                record, in: bytes, sequence, recordedAt,
                fields: job.request.fields)
        case .summaries:
            EventRow.appendSummary(
                record, in: bytes, sequence: sequence,
                to: &found.rows)
        case .listings:
            found.appendRow(
                record, in: bytes, sequence, recordedAt, noteBytes: 200, fields: .all)
        case .aggregate:
            RunFacts.append(record, in: bytes, job.request.grouping.attributes, to: &found.rows)
        case .runs: RunFacts.append(record, in: bytes, RunTable.attributes, to: &found.rows)
        }
        keep(sequence, startedAt: record.startedAt, key, rowFrom: start)
    }

    /// Whether the archived revisions have a later one below `before`.
    mutating func isReplaced(
        _ key: RevisionKey, _ sequence: Sequence, before: Sequence
    ) -> Bool {
        let end = min(before, job.indexed)
        guard sequence < end, !isIndexDamaged else { return false }
        do {
            return try source.isFollowed(key, sequence, before: end, job.tables)
        } catch {
            isIndexDamaged = true
            return false
        }
    }

    mutating func keep(
        _ sequence: Sequence, startedAt: Timestamp = .absent,
        _ key: RevisionKey? = nil, rowFrom start: Int, as kind: FoundMatches.Kind = .event
    ) {
        if key != nil, kind == .event, options.listsRevisions { lookups += 1 }
        found.expectRows(upTo: byteLimit)
        found.matches.append(
            .init(
                place: EventPlace(sequence: sequence, startedAt: startedAt), key: key,
                row: start..<found.rows.count, kind: kind))
    }
}

extension RandomAccessCollection where Element == Sequence, Index == Int {
    /// Whether the sequence is among these, which are in ascending order.
    func holds(_ sequence: Sequence) -> Bool {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = low + (high - low) / 2
            if self[middle] < sequence { low = middle + 1 } else { high = middle }
        }
        return low < endIndex && self[low] == sequence
    }
}
