import Bytes
package import PeerWire
package import Records

/// Reads the stored records of some sequences. Ask `question` and feed `take` until `isOver`.
package struct RunLookup: Sendable {
    /// Bytes of records after which a slice ends.
    private static let sliceBytes: UInt32 = 512 * 1_024

    /// Those that are still to be read, in ascending order.
    private var rest: ArraySlice<Sequence> = []
    private var records: [Sequence: RunRecord] = [:]
    /// Why it is over without all records.
    package private(set) var failure: String?
    /// Whether damaged events were skipped.
    package private(set) var hasGaps: Bool = false
    package private(set) var heldBytes: Int = 0

    package init(_ sequences: [Sequence]) { add(sequences) }

    /// Also reads those of `sequences` whose records it lacks.
    mutating func add(_ sequences: [Sequence]) {
        rest = Set(rest + sequences).filter { $0 < .greatest && records[$0] == nil }.sorted()[...]
        heldBytes += rest.count * MemoryLayout<Sequence>.stride
    }

    package var isOver: Bool { rest.isEmpty || failure != nil }

    /// nil if the event is erased, compacted, expired, damaged or beyond the reach, or was not read yet.
    package subscript(sequence: Sequence) -> RunRecord? { records[sequence] }

    package func question(reach: EventReach) -> SliceRequest {
        let named: [Sequence] = Array(rest.prefix(SliceRequest.nameLimit))
        var filter = EventFilter()
        filter.reach = reach
        var request = SliceRequest(
            from: named.first ?? .zero, until: named.last?.advanced(by: 1) ?? .zero, form: .records,
            byteLimit: Self.sliceBytes, filter: filter)
        request.named = named
        return request
    }

    package mutating func take(_ slice: Slice) {
        if slice.isGap { hasGaps = true }
        guard slice.head.outcome == .found || slice.isGap else {
            failure = "A node could not read the runs."
            return
        }
        let rows: [UInt8] = slice.rows
        var offset: Int = 0
        for place in slice.places {
            guard let view = try? RecordView(decoding: rows.span, at: offset, end: rows.count)
            else {
                failure = "A node sent malformed records."
                return
            }
            let record = RunRecord(view, in: rows.span, sequence: place.sequence)
            records[place.sequence] = record
            heldBytes += record.heldBytes
            offset = view.range.upperBound
        }
        // Sequences after the end of the log have no records.
        let next: Sequence = slice.head.next
        rest = next < slice.head.end ? rest.drop { $0 < next } : []
    }
}
