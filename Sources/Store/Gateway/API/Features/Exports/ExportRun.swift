package import ExportFormat
package import PeerWire
package import Records

// Invariants:
// - rows come in sequence order, each once, and show the log as it was at `until`
// - a removed revision that may belong to the export has a row or is counted
// - the selection holds one bit for each of at most `windowSequences` sequences

/// The reads of an export without a proof, slice after slice.
///
/// `history` takes two passes. The first finds the newest revisions that match, and selects the
/// sequences of all their revisions. The second reads these.
package struct ExportRun: Sendable {
    enum Revisions: String, CaseIterable, Sendable { case all, newest, history }

    /// Sequences that one selection spans, in at most 16 MiB. For later ones both passes are repeated.
    static let windowSequences: Int = 1 << 27
    /// Selected sequences that one slice asks for.
    private static let namedSequences: Int = 512

    private enum Stage {
        /// Looks for the first event that was recorded at or after `recorded_until`.
        case findingEnd(from: Sequence)
        case scanning(from: Sequence, revisionsFrom: Sequence)
        case fetching([Sequence])
        case done
    }

    private let filter: EventFilter
    private let revisions: Revisions
    private let includesRemoved: Bool
    private let isParquet: Bool
    private let countFrom: Sequence
    private let windowSequences: Int
    private var stage: Stage
    /// The first sequence that can get a row, in this window.
    private var rowsFrom: Sequence
    private var requestedUntil: Sequence?
    private var selection: SequenceSet = .init()
    /// The first selected sequence after this window.
    private var nextWindow: Sequence?
    private var leftOutByScan: LeftOut = .init()
    private var leftOutByFetch: LeftOut = .init()
    /// The sequence before which it ends; nil until that is known.
    package private(set) var until: Sequence?
    /// nil unless events of the export may have expired.
    private(set) var horizon: ExpiryHorizon?
    private(set) var missing: MissingEvents = []
    /// The first sequence after `as_of`; nil without that parameter.
    private var pastEnd: Sequence?

    init(
        from: Sequence, until: Sequence?, filter: EventFilter, revisions: Revisions,
        includesRemoved: Bool, countFrom: Sequence?, isParquet: Bool = false,
        windowSequences: Int = Self.windowSequences
    ) {
        self.filter = filter
        self.revisions = revisions
        self.includesRemoved = includesRemoved
        self.isParquet = isParquet
        self.countFrom = min(countFrom ?? from, from)
        self.windowSequences = windowSequences
        rowsFrom = from
        requestedUntil = until
        stage =
            revisions != .all && filter.recordedUntil != nil
            ? .findingEnd(from: .zero) : .scanning(from: self.countFrom, revisionsFrom: .zero)
    }

    /// Ignores the events from `end` on. Called before the first slice.
    mutating func rewind(to end: Sequence) {
        (requestedUntil, pastEnd) = (min(requestedUntil ?? end, end), end)
    }

    package var isOver: Bool { if case .done = stage { true } else { false } }

    package var heldBytes: Int { selection.heldBytes }

    package var leftOut: LeftOut {
        LeftOut(
            compacted: leftOutByScan.compacted + leftOutByFetch.compacted,
            erased: leftOutByScan.erased + leftOutByFetch.erased,
            expired: leftOutByScan.expired + leftOutByFetch.expired, horizon: horizon,
            missing: missing)
    }

    // MARK: Asking

    /// The next slice, for a reader who has this reach now.
    package func request(reach: EventReach) -> SliceRequest {
        var request = SliceRequest(
            from: .zero, until: until ?? requestedUntil, form: .export,
            byteLimit: GatewayLimits.pageBytes, filter: EventFilter())
        switch stage {
        case .findingEnd(let from):
            (request.from, request.form, request.matchLimit) = (from, .moments, 1)
            request.filter.resources = .all
            request.filter.recordedSince = filter.recordedUntil
            return request
        case .scanning(let from, let revisionsFrom):
            (request.from, request.filter) = (from, filter)
            if revisions != .all { request.filter.newestBefore = request.until ?? .greatest }
            request.export.includesRemoved = includesRemoved
            request.export.listsRevisions = revisions == .history
            (request.export.rowsFrom, request.export.revisionsFrom) = (rowsFrom, revisionsFrom)
        case .fetching(let sequences):
            request.named = sequences
            (request.from, request.until) = (sequences[0], sequences.last?.advanced(by: 1))
            request.filter.resources = filter.resources
            request.export.includesRemoved = true
        case .done: preconditionFailure("a request of an export that is over")
        }
        request.export.isParquet = isParquet
        request.filter.reach = reach
        request.check = missing.nextCheck(asOf: pastEnd)
        return request
    }

    // MARK: Taking

    /// Takes the response to `request`. Returns its rows, or nil if it is malformed.
    package mutating func take(_ slice: Slice) -> [UInt8]? {
        let end: Sequence = until ?? min(requestedUntil ?? slice.head.end, slice.head.end)
        if case .findingEnd = stage {
            findEnd(slice, before: end)
            return []
        }
        until = end
        horizon = ExpiryHorizon.later(horizon, slice.head.horizon)
        missing.formUnion(MissingEvents(slice, filter, asOf: pastEnd))
        guard let response = ExportSlice(slice) else { return nil }
        if case .fetching = stage {
            leftOutByFetch.add(response, slice.head)
            fetch(from: slice.head.next)
            return response.rows
        }
        leftOutByScan.add(response, slice.head)
        if revisions == .history { select(slice.places) }
        if slice.head.next < end {
            stage = .scanning(from: slice.head.next, revisionsFrom: response.revisionsFrom)
        } else {
            fetch(from: rowsFrom)
        }
        return response.rows
    }

    private mutating func findEnd(_ slice: Slice, before end: Sequence) {
        guard !slice.places.isEmpty || slice.head.next >= end else {
            (requestedUntil, stage) = (end, .findingEnd(from: slice.head.next))
            return
        }
        until = min(slice.places.first?.sequence ?? end, end)
        stage = .scanning(from: countFrom, revisionsFrom: .zero)
    }

    private mutating func select(_ places: [EventPlace]) {
        for place in places where place.sequence >= rowsFrom {
            if place.sequence.value - rowsFrom.value < UInt64(windowSequences) {
                selection.insert(place.sequence)
            } else {
                nextWindow = min(nextWindow ?? place.sequence, place.sequence)
            }
        }
    }

    private mutating func fetch(from start: Sequence) {
        let sequences: [Sequence] = selection.members(from: start, limit: Self.namedSequences)
        guard sequences.isEmpty else { return stage = .fetching(sequences) }
        selection = SequenceSet()
        guard let window = nextWindow else { return stage = .done }
        // The next scan counts from the start again, so it also notices what was removed meanwhile.
        (rowsFrom, nextWindow, leftOutByScan) = (window, nil, LeftOut())
        stage = .scanning(from: countFrom, revisionsFrom: .zero)
    }
}

extension LeftOut {
    fileprivate mutating func add(_ response: ExportSlice, _ head: RowsHead) {
        expired += head.expiredCount
        compacted += UInt64(response.compactedCount)
        erased += UInt64(response.erasedCount)
    }
}
