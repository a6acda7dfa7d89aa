import Bytes
package import PeerWire
package import Records
import RevisionTables
package import SegmentLog

// Invariants:
// - what a job reads is committed and never changes, so a thread may run it while the node goes on
// - of what a slice says is behind it everything was looked at, and of what is left nothing

/// Reading that was decided on: which records of which entries, for whom.
package struct ReadJob: Sendable {
    /// Bytes of rows in a node's response, so that one more row still fits a frame. For an event with a longer
    /// history, replay it by `unique_id`.
    static let rowBytes = 12 * 1_024 * 1_024
    /// Bytes of entries after which a slice of the log ends: some milliseconds of a reader's time.
    package static let entryBytes = 4 * 1_024 * 1_024
    /// Bytes that a filter's tests may read in one slice. It ends after the record that passes them.
    package static let filterBytes: Int = 16 * 1_024 * 1_024
    /// Matches after which a slice of the log ends. The node's loop compares them with the newest revisions at
    /// once.
    package static let settledMatches = 2_048
    /// Matches among the events in memory that a slice finds at least, however few are wanted: most may be
    /// revisions that were replaced.
    static let openMatches = 256
    /// Entries whose places are looked up for one slice, on the node's loop. It ends there.
    package static let placedEntries = 512
    /// Revisions of one unique_id that are looked up for one slice, on the node's loop. It ends there.
    package static let namedRevisions = 1_024
    /// Revisions in an event's history. For more, replay it by `unique_id`.
    package static let historyRevisions = 65_536
    /// Events whose earlier revisions are looked up for one slice, on the node's loop. It ends there.
    static let listedEvents: Int = 256
    /// Segments of the archive that a slice may pass by.
    package static let passedSegments = 32

    package enum Records: Equatable, Sendable {
        /// Offset nil: it is looked for in the entry.
        case one(offset: Int?, sequence: Sequence)
        case sequences(Range<Sequence>)

        /// Where a reading begins that has read none of them.
        func start(isFalling: Bool) -> Sequence {
            switch self {
            case .one(_, let sequence): isFalling ? sequence.advanced(by: 1) : sequence
            case .sequences(let range): isFalling ? range.upperBound : range.lowerBound
            }
        }
    }

    package enum Location: Sendable {
        /// The entry, where it was still in memory.
        case held(Place, Entry?)
        /// A segment of the archive, whose entries are looked up when the job runs; counts those
        /// of the manifest.
        case archived(Int, Manifest)
    }

    package struct Piece: Sendable {
        package let location: Location
        package let records: Records
    }

    /// How the answer is written: as its question was.
    enum Layout: Sendable {
        /// A head and rows.
        case rows
        case slice
    }

    package let client: ClientID
    /// The response header, as it is when all pieces are read.
    package let head: RowsHead
    let request: SliceRequest
    let layout: Layout
    /// Events that were erased, in ascending order.
    private(set) var hidden: [Sequence]
    /// The erased revisions of the filter's unique_id, in ascending order. Their stubs have no id.
    var erasedRevisions: [Sequence] = []
    var removals: RemovalReading?
    var ownerCheck: OwnerCheck?
    /// Whether events that a compaction took away have rows that say so; else they have none.
    var showsCompacted = false
    /// Bytes of entries after which it ends.
    var entryLimit = ReadJob.entryBytes
    package private(set) var pieces: [Piece]
    /// The manifest as it was when the pieces were chosen.
    private(set) var archive: Manifest
    /// nil if it only scans.
    var columns: ColumnPlan?
    var missingPlan: MissingPlan?
    /// The archived revisions, by which a thread finds out that a match is not the newest.
    let tables: IndexTables
    /// They tell of all events before this one.
    private(set) var indexed: Sequence
    /// The thread could not read them: each match costs the loop a look into them.
    private(set) var isUnindexed = false
    /// How often it was begun anew.
    package private(set) var retries = 0
    /// Whether the slice ends before damage if it has matches by then.
    private(set) var endsAtDamage: Bool = false
    /// Whether the last run found matches before it met damage.
    private var hasIntactMatches: Bool = false
    /// Where a reader can continue after the damage that the last run met, without missing a match.
    private var damageEnd: Sequence?
    /// The fingerprint of the query that this job serves.
    package internal(set) var fingerprint: ReadFingerprint?

    init(
        _ request: SliceRequest, layout: Layout, for client: ClientID, head: RowsHead,
        hidden: [Sequence], pieces: [Piece], archive: Manifest, tables: IndexTables,
        indexed: Sequence
    ) {
        self.request = request
        self.layout = layout
        self.client = client
        self.head = head
        self.hidden = hidden
        self.pieces = pieces
        self.archive = archive
        self.tables = tables
        self.indexed = indexed
    }

    /// The outcome of running a job.
    package enum Ending: Sendable {
        /// The answer's frame, in pieces.
        case answered([[UInt8]])
        case failed(FailedRead)
        /// The matches are there; the node looks which of them are the newest of their unique_ids.
        case unsettled(UnsettledSlice)
    }

    /// Reads, filters and writes the rows.
    package func run(
        _ source: any EntrySource, bookmarks: Bookmarks? = nil, leaf: inout Leaf
    ) -> Ending {
        if let frame = storedSliceFrame(source) { return .answered(frame) }
        if var count = ColumnCount(self, source), var slice = count.run(head) {
            noteRemovals(in: &slice.head, source)
            var frame: [UInt8] = []
            Frame.append(.rows, to: &frame) { slice.append(to: &$0) }
            return .answered([frame])
        }
        var reading = SliceReading(self, source)
        reading.bookmark = bookmarks?.take(for: request)
        do throws(SliceReading.Obstacle) {
            try reading.run(&leaf)
        } catch {
            switch error {
            case .entry(let piece, let damage):
                var job = self
                job.hasIntactMatches = !reading.found.matches.isEmpty
                job.damageEnd = job.hasIntactMatches ? nil : damage.end(in: piece, of: self, source)
                return .failed(job.failed(at: piece, damage.reason))
            case .index:
                // The node's loop looks into the tables itself, and sees to what is wrong there.
                var job = self
                (job.indexed, job.isUnindexed) = (.zero, true)
                return job.run(source, leaf: &leaf)
            }
        }
        bookmarks?.save(reading)
        var head = head
        head.next = reading.next
        noteRemovals(in: &head, source)
        var slice = UnsettledSlice(
            client: client, request: request, layout: layout, head: head, indexed: indexed,
            found: reading.found, fingerprint: fingerprint)
        if request.export.isParquet { slice.preparePages() }
        if let before = request.filter.newestBefore, before > indexed { return .unsettled(slice) }
        if request.export.listsRevisions { return .unsettled(slice) }
        return .answered(slice.frame)
    }

    func noteRemovals(in head: inout RowsHead, _ source: any EntrySource) {
        head.horizon = horizon(source)
        head.missing = missingPlan?.missing(from: self, next: head.next, source) ?? []
    }

    /// nil if nothing that the request asks for can have expired.
    private func horizon(_ source: any EntrySource) -> ExpiryHorizon? {
        guard request.from < min(request.until ?? .greatest, archive.nextSequence),
            let horizon = source.horizon(of: archive), request.from < horizon.before
        else { return nil }
        guard let since = request.filter.recordedSince, !request.filter.wantsAllAdministration
        else { return horizon }
        return since <= horizon.recordedThrough ? horizon : nil
    }

    private func failed(at piece: Piece, _ reason: String) -> FailedRead {
        switch piece.location {
        case .held(let place, _):
            FailedRead(
                job: self, index: place.header.index, generation: place.generation, reason: reason)
        case .archived(let place, let manifest):
            FailedRead(
                job: self, index: manifest.segments[place].firstIndex,
                generation: manifest.segments[place].generation, reason: reason)
        }
    }

    /// A job for the matches that precede the damage; nil if there are none, or it was tried.
    package var intactPart: ReadJob? {
        guard layout == .slice, hasIntactMatches, !endsAtDamage else { return nil }
        var job = self
        job.endsAtDamage = true
        return job
    }

    /// Appends the answer that what it reads is damaged.
    /// `isLost`: no peer has supplied a good copy, so a reader may skip the damage.
    package func appendDamaged(_ reason: String, isLost: Bool, to output: inout [UInt8]) {
        var head = head
        head.outcome = .damaged
        head.next = isLost ? damageEnd ?? .greatest : .greatest
        Frame.append(.rows, to: &output) { payload in
            head.append(to: &payload)
            payload.append(contentsOf: reason.utf8)
        }
    }

    /// The same, of the files as they are named now.
    package func refreshed(_ catalogue: Catalogue) -> ReadJob {
        var job = self
        job.archive = catalogue.archive
        job.retries += 1
        job.columns = nil
        job.pieces = pieces.flatMap { locate($0, in: catalogue.archive) }
        return job
    }

    /// Finds the piece by its sequences: segments may have been merged, or a merge undone.
    private func locate(_ piece: Piece, in archive: Manifest) -> [Piece] {
        switch piece.records {
        case .one(_, let sequence):
            guard let offset = archive.place(holding: sequence) else { return [piece] }
            let records: Records = .one(offset: nil, sequence: sequence)
            return [Piece(location: .archived(offset, archive), records: records)]
        case .sequences(var rest):
            guard rest.upperBound <= archive.nextSequence else { return [piece] }
            var parts: [Piece] = []
            while !rest.isEmpty, let offset = archive.place(holding: rest.lowerBound) {
                let end: Sequence = min(rest.upperBound, archive.segments[offset].nextSequence)
                let records: Records = .sequences(rest.lowerBound..<end)
                parts.append(Piece(location: .archived(offset, archive), records: records))
                rest = end..<rest.upperBound
            }
            return request.isFalling ? parts.reversed() : parts
        }
    }

    /// Whether rows of a segment may be passed by for its summary. Not where erased events are
    /// shown: those that are hidden and not yet gone are in no summary.
    static func passesSegments(_ filter: EventFilter) -> Bool {
        !filter.acceptsErased(isNamed: false)
    }
}

/// A read that met an entry which cannot be read.
package struct FailedRead: Sendable {
    package let job: ReadJob
    /// An entry of the segment.
    package let index: LogIndex
    package let generation: UInt32
    package let reason: String
}
