import Bytes
import Columns
package import PeerWire
package import Records
import RevisionTables
import SegmentLog

// A slice that is read in two places: the node sends archived entries as they are stored, and the gateway
// runs `SliceReading` on them. If either fails, the node reads the slice itself, and so meets the damage.

extension ReadJob {
    /// A longer entry is rendered by the node: it would be sent again for each slice within it.
    private static let storedEntryBytes: Int = 2 * 1_024 * 1_024
    /// The most `entryStarts` of an answer. They are about a quarter of its sequences apart.
    private static let announcedStarts: Int = 32

    /// The frame of a `StoredSlice`, in pieces; nil if the node has to render the rows.
    func storedSliceFrame(_ source: any EntrySource) -> [[UInt8]]? {
        guard request.takesStored, request.isUnfiltered, request.check == nil else { return nil }
        var slice = StoredSlice(head: head)
        slice.head.next = request.from
        var runs: [(places: [Place], stored: StoredBytes)] = []
        var room: Int = min(Int(request.byteLimit), Self.entryBytes)
        for piece in pieces {
            guard case .archived(let offset, let manifest) = piece.location,
                case .sequences(let range) = piece.records, range.lowerBound == slice.head.next,
                let catalogue = try? source.places(of: offset, in: manifest)
            else { break }
            let places: [Place] = Self.places(in: range, catalogue, manifest, room: &room)
            guard let first = places.first, let last = places.last,
                let stored = source.stored(first.offset..<last.end, of: first.file)
            else { break }
            runs.append((places, stored))
            slice.head.next = min(last.header.nextSequence, range.upperBound)
            slice.entryStarts = entryStarts(from: slice.head.next, catalogue, manifest)
        }
        guard !runs.isEmpty else { return nil }
        noteRemovals(in: &slice.head, source)
        slice.hidden = hidden.filter { [next = slice.head.next] in $0 < next }
        let (tables, bytes) = StoredEntries.encoded(runs)
        slice.entries = tables
        var start: [UInt8] = []
        Frame.append(.storedRows, to: &start, followedBy: bytes) { slice.append(to: &$0) }
        return [start, bytes]
    }

    /// The entries from the start of `range` on, until they fill `room` or one cannot be sent.
    private static func places(
        in range: Range<Sequence>, _ catalogue: SegmentCatalogue, _ manifest: Manifest,
        room: inout Int
    ) -> [Place] {
        var places: [Place] = []
        var next: Sequence = range.lowerBound
        while next < range.upperBound, room > 0 {
            let index: LogIndex = catalogue.index(holding: next)
            let place: Place = catalogue.place(of: index, term: manifest.term(at: index))
            // Entries without events are sent too, where they lie between the others.
            let byteCount: Int = place.end - (places.last?.end ?? place.offset)
            guard place.header.kind != .pruned, byteCount <= storedEntryBytes else { break }
            // An entry that began in the previous slice may add few rows.
            if place.header.firstSequence == next { room -= byteCount }
            places.append(place)
            next = place.header.nextSequence
        }
        return places
    }

    private func entryStarts(
        from next: Sequence, _ catalogue: SegmentCatalogue, _ manifest: Manifest
    ) -> [Sequence] {
        let step = Int(next.value - request.from.value) / 4
        var starts: [Sequence] = []
        var probe: Sequence = next
        while starts.count < Self.announcedStarts, probe < catalogue.nextSequence {
            let index: LogIndex = catalogue.index(holding: probe)
            let header = catalogue.place(of: index, term: manifest.term(at: index)).header
            starts.append(header.nextSequence)
            probe = header.nextSequence.advanced(by: step)
        }
        return starts.last == catalogue.nextSequence ? starts : starts + [catalogue.nextSequence]
    }
}

extension StoredSlice {
    /// The slice that the node would have made for `request`, except for where it ends. nil if an entry
    /// is damaged or missing.
    package func rendered(for request: SliceRequest, leaf: inout Leaf) -> Slice? {
        guard request.isUnfiltered, request.from < head.next,
            head.next <= request.until ?? .greatest, let entries = try? StoredEntries(entries)
        else { return nil }
        var pieces: [ReadJob.Piece] = []
        var next: Sequence = request.from
        for place in entries.places {
            let end: Sequence = min(place.header.nextSequence, head.next)
            guard place.header.firstSequence <= next, next < end else { return nil }
            pieces.append(.init(location: .held(place, nil), records: .sequences(next..<end)))
            next = end
        }
        guard next == head.next else { return nil }
        let job = ReadJob(
            request, layout: .slice, for: ClientID(0), head: head, hidden: hidden, pieces: pieces,
            archive: Manifest(clusterID: Identifier(high: 0, low: 0)),
            tables: IndexTables(seed: .init(high: 0, low: 0)), indexed: .zero)
        var reading = SliceReading(job, SentSource(entries: entries))
        do { try reading.run(&leaf) } catch { return nil }
        var slice = Slice(head: head)
        slice.head.next = reading.next
        slice.matchCount = UInt32(reading.found.matches.count)
        slice.places = reading.found.matches.map(\.place)
        slice.rows = reading.found.rows
        return slice
    }
}

/// A source that has the entries of a `StoredSlice`, and no files.
private struct SentSource: EntrySource {
    let entries: StoredEntries
    let columns: ColumnStore? = nil
    let stubs: StubCache = .init()

    private static var absent: ReadFailure {
        .disk(DiskError(operation: "read", file: "places", code: DiskError.absent))
    }

    func entry(at place: Place) throws(ReadFailure) -> Entry { try entries.entry(at: place) }
    func places(of: Int, in: Manifest) throws(ReadFailure) -> SegmentCatalogue { throw Self.absent }
    func digests(of: Int, in: Manifest) throws(ReadFailure) -> ChunkDigests { throw Self.absent }
    func summary(of: Int, in: Manifest) -> SegmentSummary? { nil }
    func horizon(of: Manifest) -> ExpiryHorizon? { nil }
    func contents(of: String, range: Range<Int>?) -> [UInt8]? { nil }
    func byteCount(of: String) -> Int? { nil }
    func isFollowed(_: RevisionKey, _: Sequence, before: Sequence, _: IndexTables) -> Bool { false }
}
