import Compression
import ExportFormat
import JSON
import PeerWire
import Records

/// The body of a replay: its rows, the ids of Server-Sent Events, keep-alives and the ending.
struct ReplayOutput: Sendable {
    private(set) var form: StreamForm
    /// The cluster's public name.
    private let cluster: Identifier
    /// When something was last sent.
    var sentAt: Instant
    /// The last id that a client of Server-Sent Events has got.
    private var sentID: Sequence?
    private var hasRows: Bool = false

    init(_ form: StreamForm, cluster: Identifier, now: Instant) {
        self.form = form
        self.cluster = cluster
        sentAt = now
    }

    /// Takes note of a slice's rows, and of the sequence of its last one.
    mutating func note(_ rows: [UInt8], last: Sequence?) {
        hasRows = hasRows || !rows.isEmpty
        sentID = last ?? sentID
    }

    /// Writes the rows. Writes nothing, and returns the event, if a complete export cannot prove its
    /// removal.
    mutating func write(
        _ rows: [UInt8], now: Instant, _ actions: inout [ExchangeAction]
    ) -> Sequence? {
        let bytes: [UInt8] = form.written(rows, cluster: cluster)
        if let unproven = form.unprovenEvent { return unproven }
        send(bytes, now: now, &actions)
        return nil
    }

    /// Writes a `ParquetPart`. Returns why the file cannot be continued, or nil.
    mutating func write(
        part: [UInt8], _ names: WriterNames?, now: Instant, _ actions: inout [ExchangeAction]
    ) -> StaticString? {
        var failure: StaticString?
        let name: EventExport.WriterName = {
            names?.name(of: $0, application: $1, in: part.span) ?? ""
        }
        let bytes: [UInt8] = form.writtenToExport {
            failure = $0.append(
                part: part.span, name: name, compress: Zstandard().compress, to: &$1)
        }
        actions.append(.countReplayed(bytes: part.count))
        send(bytes, now: now, &actions)
        return failure
    }

    /// Tells a client of Server-Sent Events how far the log was read.
    mutating func announce(_ cursor: ReplayCursor, now: Instant, _ actions: inout [ExchangeAction])
    {
        send(position(cursor), now: now, &actions)
    }

    /// An `EventSource` cannot read the headers with the horizon. If it asked for removed revisions
    /// and gets no rows for expired ones, a named event tells it.
    mutating func announceExpiry(
        _ cursor: ReplayCursor, now: Instant, _ actions: inout [ExchangeAction]
    ) {
        guard form.isEventStream, cursor.range.form == .export, !cursor.hasExpiredRows,
            let horizon = cursor.horizon
        else { return }
        let event = "event: expired\ndata: \(horizon.json().jsonText)\n\n"
        send(Array(event.utf8), now: now, &actions)
    }

    /// When the next sign of life is due; nil if the format has none.
    var keepAliveAt: Instant? {
        form.keepsAlive ? sentAt.advanced(byNanoseconds: StreamForm.aliveNanoseconds) : nil
    }

    /// Sends a sign of life after a long silence, if the format has one.
    mutating func keepAlive(_ cursor: ReplayCursor, now: Instant, _ actions: inout [ExchangeAction])
    {
        guard now.nanoseconds(since: sentAt) >= StreamForm.aliveNanoseconds,
            let sign = form.signOfLife
        else { return }
        let bytes: [UInt8] =
            form.isParquet ? form.writtenToExport { $0.keepAlive(&$1) } : position(cursor) + sign
        send(bytes, now: now, &actions)
    }

    mutating func writeEnding(
        _ cursor: ReplayCursor, now: Instant, _ actions: inout [ExchangeAction]
    ) {
        // With an id, an EventSource gets 204 when it reconnects.
        if !hasRows { announce(cursor, now: now, &actions) }
        let ending: [UInt8] = form.ending(
            before: cursor.range.from, isAtEnd: cursor.range.from >= cursor.logEnd,
            leftOut: cursor.leftOut, horizon: cursor.horizon, missing: cursor.missing)
        send(ending, now: now, &actions)
    }

    /// An id without an event. Empty if the client has it, or if the log has no such sequence yet: the
    /// id would be refused.
    private mutating func position(_ cursor: ReplayCursor) -> [UInt8] {
        let next: Sequence = cursor.range.from
        guard form.isEventStream, next > .zero, next <= cursor.logEnd else { return [] }
        let id: Sequence = next.advanced(by: -1)
        guard id != sentID else { return [] }
        sentID = id
        return EventStream.id(id, suffix: form.idSuffix)
    }

    private mutating func send(_ bytes: [UInt8], now: Instant, _ actions: inout [ExchangeAction]) {
        guard !bytes.isEmpty else { return }
        actions.append(.write(bytes))
        sentAt = now
    }
}
