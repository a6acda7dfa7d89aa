import Bytes
import PeerWire
import Records

/// One slice of stored records from the end of the log, and the rows that groups of readers get of it.
struct TailBatch {
    /// `head.next` is the sequence after the batch.
    let head: RowsHead
    /// Whether an event in it is erased or compacted, and so has no record.
    let hasRemoved: Bool
    private let bytes: [UInt8]
    /// `startedAt` of a place is the time of recording.
    private let places: [EventPlace]
    private let records: [RecordView]
    /// The rows that readers have got, by their fields. A record's row is empty until it is needed.
    private var rows: [RowFields: [[UInt8]]] = [:]
    /// The indexes of the records that each group has accepted.
    private var matches: [Int: [Int]] = [:]
    /// Records that were begun. `candidates` are the groups that have yet to test the last of them.
    private var begunCount: Int = 0
    private var candidates: [Int] = []

    /// nil unless the slice is a good response to a request for the records from `from` on.
    init?(_ slice: Slice, from: Sequence) {
        guard slice.head.outcome == .found, slice.head.next >= from,
            // Readers learn of an expiry from a node, and not all of them get a slice of a batch.
            slice.head.horizon == nil
        else { return nil }
        var records: [RecordView] = []
        var (offset, next): (Int, Sequence) = (0, from)
        for place in slice.places {
            guard place.sequence >= next, place.sequence < slice.head.next,
                let record = try? RecordView(
                    decoding: slice.rows.span, at: offset, end: slice.rows.count)
            else { return nil }
            records.append(record)
            (offset, next) = (record.range.upperBound, place.sequence.advanced(by: 1))
        }
        guard offset == slice.rows.count else { return nil }
        (head, bytes, places) = (slice.head, slice.rows, slice.places)
        self.records = records
        hasRemoved = UInt64(records.count) < slice.head.next.value - from.value
    }

    /// The groups that have accepted a record.
    var matchedGroups: [Int] { matches.keys.sorted() }

    /// Does the next step of matching, and returns its cost in `TailReader.workPerTurn`'s unit; nil
    /// when every record is matched.
    mutating func matchNext(_ groups: ReaderGroups) -> Int? {
        guard let group = candidates.popLast() else {
            guard begunCount < records.count else { return nil }
            candidates = groups.index.candidates(for: records[begunCount], in: bytes.span)
            begunCount += 1
            return 1 + records[begunCount - 1].range.count / 32
        }
        let index: Int = begunCount - 1
        let (record, place): (RecordView, EventPlace) = (records[index], places[index])
        var work: Int = 0
        let isAccepted: Bool = groups.accepts(
            group, record, in: bytes.span, recordedAt: place.startedAt, work: &work)
        let cost: Int = 1 + max(record.range.count, work) / 256
        if isAccepted { matches[group, default: []].append(index) }
        return cost
    }

    /// Whether only a node can tell which rows of this batch answer the request.
    func needsNode(for request: SliceRequest, group: Int) -> Bool {
        if hasRemoved, request.showsRemoved { return true }
        // That reach depends on who administers the cluster by the node's directory.
        return request.filter.reach.administration == .own
            && matches[group, default: []].contains { records[$0].resource == .administration }
    }

    /// The slice that a node would return for the request of a reader in this group, and the cost
    /// of new rows.
    mutating func slice(for request: SliceRequest, group: Int, leaf: inout Leaf) -> (
        slice: Slice, cost: Int
    ) {
        var written =
            rows.removeValue(forKey: request.fields) ?? Array(repeating: [], count: records.count)
        defer { rows[request.fields] = written }
        var cost = 0
        var slice = Slice(head: head)
        slice.head.next = max(request.from, min(head.next, request.until ?? head.next))
        for index in matches[group, default: []] {
            let sequence: Sequence = places[index].sequence
            guard sequence >= request.from, sequence < slice.head.next else { continue }
            slice.places.append(EventPlace(sequence: sequence, startedAt: records[index].startedAt))
            if written[index].isEmpty {
                EventRow.append(
                    records[index], in: bytes.span, sequence: sequence,
                    recordedAt: places[index].startedAt, leaf: &leaf, includesOutcome: true,
                    fields: request.fields, to: &written[index])
                cost += records[index].range.count / 64
            }
            slice.rows += written[index]
        }
        slice.matchCount = UInt32(slice.places.count)
        if request.form == .export {
            var export = ExportSlice()
            export.rows = slice.rows
            slice.rows = export.encoded
        }
        return (slice, cost)
    }
}

extension SliceRequest {
    /// Whether an erased or compacted event may have a row in its response.
    var showsRemoved: Bool { form == .export || filter.acceptsErased(isNamed: true) }
}
