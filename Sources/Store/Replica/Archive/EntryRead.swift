import Bytes
import Consensus
import Ledger
import PeerWire
import Reading
import Records
import SegmentLog

// Invariants:
// - only entries that are committed and in this node's files are read, so they never change
// - no entry of a compacted segment is returned, so nothing that an erasure has removed is either
// - planning costs the event loop one binary search, and the reader thread makes one read

/// One read of consecutive committed entries, for a copy that follows the log.
struct EntryRead: Sendable {
    /// Bytes of entries in one reply, unless its first entry alone is longer. The rest needs
    /// another request.
    static let byteLimit: Int = 1_024 * 1_024

    private enum Location {
        case nothingNew
        case rewritten
        /// The places of the first and the last entry.
        case held(Place, Place)
        /// The offset in the manifest of a segment whose places are only on disk.
        case archived(Int)
    }

    private let first: LogIndex
    private let end: FetchedEntries
    private let location: Location

    init(after: LogIndex, in log: ReplicatedLog) {
        let last = min(log.ledger.applied, log.consensus.durablePosition.index)
        let archive = log.catalogue.archive
        first = after.next
        end = FetchedEntries(lastIndex: last, nextSequence: log.ledger.nextSequence)
        if first > last {
            location = .nothingNew
        } else if let start = log.catalogue.place(of: first) {
            // The catalogue holds no places of compacted segments.
            location = .held(
                start, Self.lastPlace(from: start, through: last) { log.catalogue.place(of: $0) })
        } else if let offset = archive.place(holding: first),
            archive.segments[offset].generation == 0
        {
            location = .archived(offset)
        } else {
            location = .rewritten
        }
    }

    /// The bytes of the reply; nil if a compaction has rewritten the first entry.
    func run(_ source: any EntrySource, _ manifest: Manifest) throws -> [UInt8]? {
        var reply = end
        switch location {
        case .nothingNew: break
        case .rewritten: return nil
        case .held(let start, let last):
            reply.entries = try Self.read(from: start, through: last, source)
        case .archived(let offset):
            let places = try source.places(of: offset, in: manifest)
            let start = places.place(of: first, term: manifest.term(at: first))
            let last = Self.lastPlace(from: start, through: min(end.lastIndex, places.lastIndex)) {
                places.place(of: $0, term: manifest.term(at: $0))
            }
            reply.entries = try Self.read(from: start, through: last, source)
        }
        return reply.bytes
    }

    /// The last entry that is in the segment of `start`, and within the limit.
    private static func lastPlace(
        from start: Place, through last: LogIndex, _ place: (LogIndex) -> Place?
    ) -> Place {
        let first = start.header.index
        let count = (1..<Int(last.value - first.value) + 1).firstPosition { distance in
            guard let other = place(first.advanced(by: distance)) else { return true }
            return other.segment != start.segment || other.end - start.offset > byteLimit
        }
        return place(first.advanced(by: count - 1)) ?? start
    }

    /// Throws unless the checksums of the entries form a chain that ends with that of `last`.
    private static func read(
        from start: Place, through last: Place, _ source: any EntrySource
    ) throws -> [UInt8] {
        let bytes = try source.contents(of: start.file, range: start.offset..<last.end) ?? []
        var (offset, checksum) = (0, start.header.previousChecksum)
        while offset < bytes.count {
            let header = try EntryHeader(verifying: bytes.span, at: offset)
            guard header.previousChecksum == checksum else { break }
            (offset, checksum) = (offset + header.byteCount, header.checksum)
        }
        guard offset == last.end - start.offset, checksum == last.header.checksum else {
            throw ReplicaFailure.storage("\(start.file) is damaged at \(start.offset + offset)")
        }
        return bytes
    }
}
