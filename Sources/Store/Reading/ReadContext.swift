package import Columns
package import Ledger
import PeerWire
package import Records
package import RevisionTables
package import SegmentLog

// Invariant: a job names whole pieces of the log in the order of its reading; what it would need more than a slice may
// take is left for the next.

/// The node state from which reads are planned. Valid for one loop iteration only, because the log
/// grows.
package struct ReadContext {
    package let ledger: Ledger
    let catalogue: Catalogue
    let tables: IndexTables
    let now: Instant
    /// Entries that are in memory; the newest ones may be nowhere else.
    let held: (LogIndex) -> Entry?
    private let leader: NodeID?
    /// Milliseconds by which what is applied here may be behind what was committed.
    private let staleMilliseconds: UInt32
    /// Rows of the index that cost as much as one look-up.
    private static let rowsPerLookup = 64
    /// Look-ups that were made in the index of revisions, beside those in blocks of tables.
    package private(set) var lookups = 0
    /// nil while columns are off.
    package var columnFiles: ColumnFileState?
    /// The last entry that is in this node's files.
    package var durableIndex: LogIndex = .zero

    package init(
        _ ledger: Ledger, _ catalogue: Catalogue, _ tables: IndexTables, leader: NodeID?,
        staleMilliseconds: UInt32, now: Instant, held: @escaping (LogIndex) -> Entry?
    ) {
        self.ledger = ledger
        self.catalogue = catalogue
        self.tables = tables
        self.leader = leader
        self.staleMilliseconds = staleMilliseconds
        self.now = now
        self.held = held
    }

    // MARK: Questions

    mutating func job(
        for query: Query, of client: ClientID
    ) throws(IndexDamage) -> ReadJob {
        let stale = query.consistency == .stale ? staleMilliseconds : 0
        if case .event(let uniqueID, let revision, let history, let reach) = query.subject {
            var filter = EventFilter()
            filter.reach = reach
            let request = SliceRequest(
                from: .zero, until: nil, form: .rows, byteLimit: .max, filter: filter)
            let head = head(query.id, stale)
            return if let erased = ledger.erased(uniqueID) {
                job(for: request, client, head, erased, revision: revision, history: history)
            } else {
                try job(
                    for: request, client, head, uniqueID, revision: revision, history: history)
            }
        }
        guard case .slice(let request) = query.subject else { preconditionFailure("\(query)") }
        return try job(for: request, id: query.id, of: client, stale: stale)
    }

    private func head(_ id: UInt64, _ stale: UInt32) -> RowsHead {
        var head = RowsHead(id: id, outcome: .found)
        head.leader = leader
        head.end = ledger.nextSequence
        head.next = head.end
        head.staleMilliseconds = stale
        return head
    }

    private func job(
        _ request: SliceRequest, _ layout: ReadJob.Layout, _ client: ClientID, _ head: RowsHead,
        hidden: [Sequence], _ pieces: [ReadJob.Piece]
    ) -> ReadJob {
        ReadJob(
            request, layout: layout, for: client, head: head, hidden: hidden, pieces: pieces,
            archive: catalogue.archive, tables: tables,
            indexed: min(ledger.index.firstSequence, tables.nextSequence))
    }

    // MARK: One event

    private mutating func job(
        for request: SliceRequest, _ client: ClientID, _ head: RowsHead, _ uniqueID: [UInt8],
        revision: Revision?, history: Bool
    ) throws(IndexDamage) -> ReadJob {
        var head = head
        let limit = ReadJob.historyRevisions
        var found =
            history
            ? try revisions(of: uniqueID, in: .zero..<ledger.nextSequence, limit)
            : try self.revision(revision, of: uniqueID).map { [$0] } ?? []
        if found.isEmpty { head.outcome = .notFound }
        if found.count == limit { head.next = found[limit - 1].sequence.advanced(by: 1) }
        var check: OwnerCheck?
        if let user = request.filter.reach.owner, let first = found.first {
            let oldest = try revisions(of: uniqueID, in: .zero..<first.sequence, 1)
            found = oldest + found
            check = OwnerCheck(of: user, oldest: found[0].sequence, wantsOldest: oldest.isEmpty)
        }
        var job = job(request, .rows, client, head, hidden: [], found.map(piece))
        job.ownerCheck = check
        job.showsCompacted = true
        job.entryLimit = .max
        return job
    }

    /// Rows that say of each event of an erased unique_id that it was there.
    private func job(
        for request: SliceRequest, _ client: ClientID, _ head: RowsHead, _ erased: Erased,
        revision: Revision?, history: Bool
    ) -> ReadJob {
        var head = head
        // Revisions have no gaps: the first is 1.
        var sequences = erased.sequences
        if !history {
            let place = revision.map { Int($0.value) - 1 } ?? sequences.count - 1
            sequences = sequences.indices.contains(place) ? [sequences[place]] : []
        }
        // An erased event has no owner.
        if request.filter.reach.owner != nil { sequences = [] }
        if sequences.isEmpty { head.outcome = .notFound }
        var job = job(request, .rows, client, head, hidden: sequences, sequences.map(piece))
        job.entryLimit = .max
        return job
    }

    /// One revision of a unique_id, the current one unless it is named.
    private mutating func revision(
        _ wanted: Revision?, of uniqueID: [UInt8]
    ) throws(IndexDamage) -> IndexedRevision? {
        let key = ledger.index.key(uniqueID.span, 0..<uniqueID.count)
        var revision: IndexedRevision?
        var count = 0
        try ledger.index.visit(key, withOverlay: false) { found in
            count += 1
            if wanted == nil, found.row.isLateStart { return true }
            if wanted == nil || found.revision == wanted { revision = found }
            return wanted.map { $0 < found.revision } ?? false
        }
        lookups += count / Self.rowsPerLookup
        return revision
    }

    /// The first `limit` committed revisions of a unique_id in a range, in order.
    private mutating func revisions(
        of uniqueID: [UInt8], in sequences: Range<Sequence>, _ limit: Int
    ) throws(IndexDamage) -> [IndexedRevision] {
        let key = ledger.index.key(uniqueID.span, 0..<uniqueID.count)
        let found = try ledger.index.revisions(of: key, in: sequences, limit: limit)
        lookups += found.count / Self.rowsPerLookup
        return found
    }

    // MARK: Slices

    mutating func job(
        for request: SliceRequest, id: UInt64, of client: ClientID, stale: UInt32
    ) throws(IndexDamage) -> ReadJob {
        var head = head(id, stale)
        let until = max(min(request.until ?? head.end, head.end), request.from)
        let whole = request.from..<until
        let isWhole = request.form.isEvidence
        let stretch = isWhole ? whole : window(whole, request.filter)
        var pieces: [ReadJob.Piece] = []
        if !request.named.isEmpty {
            pieces = request.named.filter(stretch.contains).map(piece)
            head.next = until
        } else if let uniqueID = request.indexedID {
            pieces = try self.pieces(of: uniqueID, in: stretch, isFalling: request.isFalling)
            head.next = request.isFalling ? whole.lowerBound : until
            if pieces.count == ReadJob.namedRevisions, let last = pieces.last {
                head.next = last.records.start(isFalling: !request.isFalling)
            }
        } else {
            let isLookup: Bool = request.form == .records || request.form == .places
            let end: Sequence = isLookup ? ledger.endOfMatches(request.filter) : .greatest
            (pieces, head.next) =
                request.isFalling
                ? falling(through: stretch.clamped(to: .zero..<end)) : rising(through: stretch)
            // Beyond the times that are asked for there is nothing to look at.
            if request.isFalling, head.next <= stretch.lowerBound { head.next = whole.lowerBound }
            if !request.isFalling, head.next >= stretch.upperBound { head.next = whole.upperBound }
        }
        let seen =
            if !request.named.isEmpty {
                whole
            } else if request.isFalling {
                min(head.next, until)..<until
            } else {
                request.from..<max(head.next, request.from)
            }
        var request = request
        // Events that come while the slice is read take no place of what it shows.
        request.filter.newestBefore = request.filter.newestBefore.map { min($0, head.end) }
        if request.filter.resources != .auditEvents, request.filter.reach.administration == .own {
            request.filter.reach.clusterAdministrators = ledger.directory.userTable.ids(
                in: .administersCluster)
        }
        var job: ReadJob = job(
            request, .slice, client, head, hidden: ledger.retention.hidden(in: seen), pieces)
        job.erasedRevisions = request.filter.uniqueID.flatMap(ledger.erased)?.sequences ?? []
        job.removals = RemovalReading(request, ledger)
        job.columns = columnPlan(for: request, whole: whole, stretch: stretch)
        job.missingPlan = MissingPlan(request, in: stretch, self)
        return job
    }

    /// The part of the stretch that can have been recorded at the times that a filter asks for.
    private func window(_ stretch: Range<Sequence>, _ filter: EventFilter) -> Range<Sequence> {
        guard !stretch.isEmpty, !filter.wantsAllAdministration else { return stretch }
        let start = filter.recordedSince.map { edges(of: $0).before } ?? stretch.lowerBound
        let end = filter.recordedUntil.map { edges(of: $0).after } ?? stretch.upperBound
        let lower = min(max(start, stretch.lowerBound), stretch.upperBound)
        return lower..<max(lower, min(end, stretch.upperBound))
    }

    /// Everything in front of `before` was recorded before `time`, and from `after` on nothing was. Time rises with
    /// the sequence.
    private func edges(of time: Timestamp) -> (before: Sequence, after: Sequence) {
        let archive = catalogue.archive
        if let place = archive.place(since: time) {
            return (archive.segments[place].firstSequence, archive.segments[place].nextSequence)
        }
        // The first entry of the tail that begins at that time or later.
        var (low, high) = (catalogue.firstHeldIndex, catalogue.lastIndex.next)
        while low < high {
            let middle = LogIndex(low.value + (high.value - low.value) / 2)
            if let place = catalogue.place(of: middle), place.header.timestamp < time {
                low = middle.next
            } else {
                high = middle
            }
        }
        let after = catalogue.place(of: low)?.header.firstSequence ?? .greatest
        let previous = low > catalogue.firstHeldIndex ? LogIndex(low.value - 1) : low
        return (catalogue.place(of: previous)?.header.firstSequence ?? .zero, after)
    }

    /// The revisions of one unique_id in the range, in the order of the reading, as many as go into a slice.
    private mutating func pieces(
        of uniqueID: [UInt8], in sequences: Range<Sequence>, isFalling: Bool
    ) throws(IndexDamage) -> [ReadJob.Piece] {
        let limit = ReadJob.namedRevisions
        if let erased = ledger.erased(uniqueID) {
            let wanted = erased.sequences.filter(sequences.contains)
            return (isFalling ? wanted.reversed() : wanted).prefix(limit).map(piece)
        }
        guard isFalling else { return try revisions(of: uniqueID, in: sequences, limit).map(piece) }
        var newest: [IndexedRevision] = []
        let key = ledger.index.key(uniqueID.span, 0..<uniqueID.count)
        try ledger.index.visit(key, before: sequences.upperBound, withOverlay: false) { found in
            guard found.sequence >= sequences.lowerBound else { return false }
            newest.append(found)
            return newest.count < limit
        }
        lookups += newest.count / Self.rowsPerLookup
        return newest.map(piece)
    }

    /// Pieces of the stretch from its first event on, as many as a slice may have, and the sequence
    /// behind them. Segments of the archive are one each: their entries are looked up when it is read.
    private func rising(
        through stretch: Range<Sequence>
    ) -> (pieces: [ReadJob.Piece], next: Sequence) {
        var pieces: [ReadJob.Piece] = []
        var next = stretch.lowerBound
        let archive = catalogue.archive
        if let first = archive.place(holding: next) {
            for place in archive.segments.indices[first...].prefix(ReadJob.passedSegments) {
                let end = min(stretch.upperBound, archive.segments[place].nextSequence)
                guard next < end else { continue }
                pieces.append(archived(place, next..<end))
                next = end
            }
            return (pieces, next)
        }
        var index = stretch.isEmpty ? nil : catalogue.index(holding: next)
        var byteCount = 0
        while let current = index, next < stretch.upperBound, byteCount < ReadJob.entryBytes,
            pieces.count < ReadJob.placedEntries, let place = catalogue.place(of: current)
        {
            if place.header.recordCount > 0 {
                let end = min(place.header.nextSequence, stretch.upperBound)
                pieces.append(held(place, next..<end))
                byteCount += place.header.byteCount
                next = end
            }
            index = current < catalogue.lastIndex ? current.next : nil
        }
        return (pieces, next)
    }

    /// The same from its last event back; `next` is the sequence behind what is left.
    private func falling(
        through stretch: Range<Sequence>
    ) -> (pieces: [ReadJob.Piece], next: Sequence) {
        guard !stretch.isEmpty else { return ([], stretch.lowerBound) }
        var pieces: [ReadJob.Piece] = []
        var next = stretch.upperBound
        let archive = catalogue.archive
        if let last = archive.place(holding: next.advanced(by: -1)) {
            for place in archive.segments.indices[...last].reversed()
                .prefix(ReadJob.passedSegments)
            {
                let start = max(stretch.lowerBound, archive.segments[place].firstSequence)
                guard start < next else { continue }
                pieces.append(archived(place, start..<next))
                next = start
            }
            return (pieces, next)
        }
        var byteCount = 0
        while next > max(stretch.lowerBound, archive.nextSequence),
            byteCount < ReadJob.entryBytes, pieces.count < ReadJob.placedEntries,
            let index = catalogue.index(holding: next.advanced(by: -1)),
            let place = catalogue.place(of: index)
        {
            let start = max(place.header.firstSequence, stretch.lowerBound)
            pieces.append(held(place, start..<next))
            byteCount += place.header.byteCount
            next = start
        }
        return (pieces, next)
    }

    // MARK: Pieces

    private func archived(_ place: Int, _ range: Range<Sequence>) -> ReadJob.Piece {
        .init(location: .archived(place, catalogue.archive), records: .sequences(range))
    }

    private func held(_ place: Place, _ range: Range<Sequence>) -> ReadJob.Piece {
        .init(location: .held(place, held(place.header.index)), records: .sequences(range))
    }

    private func piece(_ revision: IndexedRevision) -> ReadJob.Piece {
        piece(
            revision.sequence, in: revision.place?.entry, at: revision.place?.offset)
    }

    private func piece(_ sequence: Sequence) -> ReadJob.Piece { piece(sequence, in: nil, at: nil) }

    private func piece(
        _ sequence: Sequence, in entry: LogIndex?, at offset: Int?
    ) -> ReadJob.Piece {
        let location: ReadJob.Location
        if let index = entry ?? catalogue.index(holding: sequence),
            let place = catalogue.place(of: index)
        {
            location = .held(place, held(index))
        } else if let place = catalogue.archive.place(holding: sequence) {
            location = .archived(place, catalogue.archive)
        } else {
            preconditionFailure("event \(sequence) is not in the log")
        }
        return .init(location: location, records: .one(offset: offset, sequence: sequence))
    }
}

extension SliceRequest {
    /// The unique_id whose revisions are found in the index; nil if the range has to be scanned.
    var indexedID: [UInt8]? {
        form.isEvidence || filter.resources != .auditEvents || filter.wantsRemovals
            ? nil : filter.uniqueID
    }
}
