import PeerWire
package import Records
import SegmentLog

// Invariants:
// - a slice has the same bytes with and without a bookmark: it keeps verified entries and no rows,
//   and an entry is used only for its own `Place`, which a compaction changes
// - a bookmark is used once, by a slice that begins where it was left

/// Cached entries with which an ascending read continues in its next slice.
struct Bookmark {
    private typealias Kept = (place: Place, entry: Entry)

    fileprivate var next: Sequence = .zero
    /// The job that saved this bookmark; nil once the following entries are read ahead.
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

/// Where the last full slices ended, so that the next ones do not read and verify an entry again. For
/// one thread.
package final class Bookmarks {
    /// The maximum number of bookmarks. Beyond it the oldest is dropped, and its reader's next
    /// slice reads from disk.
    package static let limit: Int = 4
    /// Gateways ask for so many bytes of rows only for a fast client, and while nobody posts. Smaller
    /// slices are not read ahead.
    package static let largeSliceBytes: Int = 256 * 1_024
    /// Bytes of entries after which reading ahead ends.
    package static let readAheadBytes: Int = 1_024 * 1_024

    private var saved: [Bookmark] = []

    package init() {}

    package var heldBytes: Int { saved.reduce(0) { $0 + $1.heldBytes } }

    /// The sequences at which a slice would find a bookmark.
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

    /// Keeps the bookmark of a slice that ended because it was full of rows.
    func save(_ reading: SliceReading) {
        let byteLimit = Int(reading.job.request.byteLimit)
        guard var bookmark = reading.bookmark, reading.found.rows.count >= byteLimit,
            reading.next < reading.job.head.next
        else { return }
        bookmark.move(to: reading.next)
        if byteLimit >= Self.largeSliceBytes { bookmark.job = reading.job }
        if saved.count == Self.limit { saved.removeFirst() }
        saved.append(bookmark)
    }

    /// Reads the entries that follow the last large slices, while their responses are on the way.
    package func readAhead(_ source: any EntrySource) {
        for index in saved.indices {
            guard let job = saved[index].job else { continue }
            saved[index].job = nil
            let byteCount: Int = min(Int(job.request.byteLimit), Self.readAheadBytes)
            // The slice that needs a damaged entry reads it again, and reports the damage.
            try? saved[index].read(job.pieces, upTo: byteCount, source)
        }
    }
}
