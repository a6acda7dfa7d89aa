import PeerWire
package import Records
import SegmentLog

// Invariants:
// - a bookmark never changes the result of a read: it caches verified log entries, not rows, keyed
//   by file location (`Place`), so an entry that a compaction rewrote is read again
// - a bookmark is used once, by a read that starts where the previous read stopped

/// Log entries cached between two consecutive slices (pages) of an ascending read.
struct Bookmark {
    private typealias Kept = (place: Place, entry: Entry)

    fileprivate var next: Sequence = .zero
    /// The read job to prefetch entries for; nil if prefetching is done or not wanted.
    fileprivate var job: ReadJob?
    /// The cached entries in reverse order: the next one needed is last.
    private var entries: [Kept] = []

    fileprivate init() {}

    fileprivate var heldBytes: Int { entries.reduce(0) { $0 + $1.place.byteCount } }

    /// Returns the entry at `place` from the cache or the disk, and drops earlier cached entries.
    mutating func entry(at place: Place, _ source: any EntrySource) throws(ReadFailure) -> Entry {
        while let kept = entries.last, kept.place.header.index <= place.header.index {
            if kept.place == place { return kept.entry }
            entries.removeLast()
        }
        let entry: Entry = try source.entry(at: place)
        entries.append((place, entry))
        return entry
    }

    fileprivate mutating func move(to sequence: Sequence) {
        next = sequence
        entries.removeAll { $0.place.header.nextSequence <= sequence }
    }

    /// Reads ahead until the bookmark has `byteCount` bytes of entries, or the segment ends.
    fileprivate mutating func read(
        _ pieces: [ReadJob.Piece], upTo byteCount: Int, _ source: any EntrySource
    ) throws(ReadFailure) {
        var sequence: Sequence = entries.first?.place.header.nextSequence ?? next
        var room: Int = byteCount - heldBytes
        var added: [Kept] = []
        defer { entries.insert(contentsOf: added.reversed(), at: 0) }
        for piece in pieces where room > 0 {
            guard case .sequences(let range) = piece.records, range.contains(sequence) else {
                continue
            }
            switch piece.location {
            case .held(let place, let entry):
                if entry == nil { added.append((place, try source.entry(at: place))) }
                (sequence, room) = (range.upperBound, room - place.byteCount)
            case .archived(let offset, let manifest):
                let places: SegmentCatalogue = try source.places(of: offset, in: manifest)
                while range.contains(sequence), room > 0 {
                    let index: LogIndex = places.index(holding: sequence)
                    let place: Place = places.place(of: index, term: manifest.term(at: index))
                    guard place.header.kind != .pruned else { return }
                    added.append((place, try source.entry(at: place)))
                    (sequence, room) = (place.header.nextSequence, room - place.byteCount)
                }
                return
            }
        }
    }
}

/// Caches the log entries at which recent paged reads stopped, so that the next page does not read
/// and verify them again. Not thread-safe.
package final class Bookmarks {
    /// The maximum number of bookmarks. Beyond it the oldest is dropped, and its reader's next
    /// slice reads from disk.
    package static let limit: Int = 4
    /// The smallest requested slice size that triggers prefetching. Gateways request this much only
    /// for a fast client, and only while no events are being posted.
    package static let largeSliceBytes: Int = 256 * 1_024
    /// Prefetching stops once a bookmark holds this many bytes of entries.
    package static let readAheadBytes: Int = 1_024 * 1_024

    private var saved: [Bookmark] = []

    package init() {}

    package var heldBytes: Int { saved.reduce(0) { $0 + $1.heldBytes } }

    /// The sequences at which the saved bookmarks resume.
    package var positions: [Sequence] { saved.map(\.next) }

    /// The sequence at which the job would look for a bookmark.
    package static func position(for job: ReadJob) -> Sequence { job.request.from }

    /// Drops all bookmarks. Called when files are removed, because cached entries may hold erased
    /// events.
    package func removeAll() { saved.removeAll() }

    /// Takes the request's bookmark, or a new one; nil for descending reads and reads of named
    /// events.
    func take(for request: SliceRequest) -> Bookmark? {
        guard !request.isFalling, request.named.isEmpty else { return nil }
        let index: Int? = saved.firstIndex { $0.next == request.from }
        return index.map { saved.remove(at: $0) } ?? Bookmark()
    }

    /// Saves the read's bookmark, if the read stopped at its byte limit and has more to return.
    func save(_ reading: borrowing SliceReading) {
        let byteLimit = Int(reading.job.request.byteLimit)
        guard var bookmark = reading.bookmark, reading.found.rows.count >= byteLimit,
            reading.next < reading.job.head.next
        else { return }
        bookmark.move(to: reading.next)
        if byteLimit >= Self.largeSliceBytes { bookmark.job = reading.job }
        if saved.count == Self.limit { saved.removeFirst() }
        saved.append(bookmark)
    }

    /// Prefetches the entries that follow recent large reads, while their responses are being sent.
    package func readAhead(_ source: any EntrySource) {
        for index in saved.indices {
            guard let job = saved[index].job else { continue }
            saved[index].job = nil
            let byteCount: Int = min(Int(job.request.byteLimit), Self.readAheadBytes)
            // Ignore errors: the read that needs a damaged entry retries it and reports the damage.
            try? saved[index].read(job.pieces, upTo: byteCount, source)
        }
    }
}
