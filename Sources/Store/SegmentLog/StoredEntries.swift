package import Bytes
import Compression
package import Records

// Invariant: an entry is returned only after the checks of a read from disk: the checksums of its
// frames, its own, and the comparison with its place.

/// Entries that a node has sent as they are stored, with their places (docs/internals/peer-protocol.md).
/// One instance belongs to one thread.
package final class StoredEntries {
    /// The entries of one segment.
    private struct Run {
        let segment: LogIndex
        let start: Int
        let chunks: [StoredBytes.Chunk]
        /// Its frames, or its uncompressed bytes, in `bytes`.
        var range: Range<Int>
    }

    /// In the order in which they were sent.
    package private(set) var places: [Place] = []
    private var runs: [Run] = []
    private let bytes: [UInt8]
    private let zstd: Zstandard = .init()
    /// The chunk that was decompressed last, in which the next entry usually begins.
    private var last: (frame: Range<Int>, bytes: [UInt8])?

    /// The encoding in two pieces, so that the bytes of a single segment are not copied.
    package static func encoded(
        _ runs: [(places: [Place], stored: StoredBytes)]
    ) -> (tables: [UInt8], bytes: [UInt8]) {
        var tables: [UInt8] = []
        tables.append(littleEndian: UInt32(runs.count))
        for (places, stored) in runs {
            tables.append(littleEndian: places.first?.segment.value ?? 0)
            for number in [stored.start, stored.bytes.count, stored.chunks.count, places.count] {
                tables.append(littleEndian: UInt32(number))
            }
            for chunk in stored.chunks {
                tables.append(littleEndian: UInt32(chunk.frame.count))
                tables.append(littleEndian: chunk.checksum)
                tables.append(littleEndian: UInt32(chunk.byteCount))
            }
            for place in places {
                tables.append(littleEndian: UInt32(place.offset))
                place.header.append(to: &tables)
            }
        }
        var bytes: [UInt8] = runs.first?.stored.bytes ?? []
        for run in runs.dropFirst() { bytes += run.stored.bytes }
        return (tables, bytes)
    }

    package init(_ encoded: [UInt8]) throws(ByteDefect) {
        bytes = encoded
        var cursor = ByteCursor(encoded.indices)
        for _ in 0..<(try cursor.integer(encoded.span, as: UInt32.self)) {
            runs.append(try run(&cursor, encoded.span))
        }
        for index in runs.indices { runs[index].range = try cursor.take(runs[index].range.count) }
        try cursor.finish()
    }

    /// Reads the tables of a run, and adds its places.
    private func run(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) -> Run {
        func number() throws(ByteDefect) -> Int { Int(try cursor.integer(bytes, as: UInt32.self)) }
        let segment = LogIndex(try cursor.counter(bytes))
        let (start, byteCount) = (try number(), try number())
        let (chunkCount, placeCount) = (try number(), try number())
        var chunks: [StoredBytes.Chunk] = []
        for _ in 0..<chunkCount {
            let offset: Int = chunks.last?.frame.upperBound ?? 0
            let chunk = StoredBytes.Chunk(
                frame: offset..<(offset + (try number())), checksum: UInt32(try number()),
                byteCount: try number())
            guard chunk.frame.upperBound <= byteCount,
                (1...ChunkDigests.chunkBytes).contains(chunk.byteCount)
            else { throw ByteDefect(offset: cursor.offset) }
            chunks.append(chunk)
        }
        for _ in 0..<placeCount {
            let offset: Int = try number()
            let range: Range<Int> = try cursor.take(EntryHeader.encodedSize)
            guard offset >= start,
                let header = try? EntryHeader(decoding: bytes, at: range.lowerBound, hasBody: false)
            else { throw ByteDefect(offset: range.lowerBound) }
            places.append(
                Place(segment: segment, generation: 0, offset: offset, header: header, opens: nil))
        }
        return Run(segment: segment, start: start, chunks: chunks, range: 0..<byteCount)
    }

    /// Throws when the bytes are damaged or missing, or sound but another entry's.
    package func entry(at place: Place) throws(ReadFailure) -> Entry {
        guard let run = runs.first(where: { $0.segment == place.segment }),
            place.offset >= run.start
        else { return try place.entry(verifying: []) }
        let wanted: Range<Int> = (place.offset - run.start)..<(place.end - run.start)
        guard run.chunks.isEmpty else { return try place.entry(verifying: read(wanted, of: run)) }
        return try place.entry(verifying: Array(bytes[Self.part(wanted, of: run.range)]))
    }

    /// Ends before the first chunk that is damaged or missing.
    private func read(_ wanted: Range<Int>, of run: Run) -> [UInt8] {
        var read: [UInt8] = []
        read.reserveCapacity(wanted.count)
        while read.count < wanted.count {
            let (number, offset) = (wanted.lowerBound + read.count).quotientAndRemainder(
                dividingBy: ChunkDigests.chunkBytes)
            guard number < run.chunks.count, let chunk = content(of: run.chunks[number], in: run),
                offset < chunk.count
            else { break }
            let end: Int = min(chunk.count, offset + wanted.count - read.count)
            read.append(chunk.span.extracting(offset..<end))
        }
        return read
    }

    private func content(of chunk: StoredBytes.Chunk, in run: Run) -> [UInt8]? {
        let frame: Range<Int> = Self.part(chunk.frame, of: run.range)
        if let last, last.frame == frame { return last.bytes }
        let stored = Array(bytes[frame])
        guard CompressedLayout.checksum(of: stored) == chunk.checksum else { return nil }
        let content: [UInt8]? = zstd.decompress(stored, byteCount: chunk.byteCount)
        last = content.map { (frame, $0) }
        return content
    }

    /// `part` counts from the start of `whole`, and is cut at its end.
    private static func part(_ part: Range<Int>, of whole: Range<Int>) -> Range<Int> {
        ((whole.lowerBound + part.lowerBound)..<(whole.lowerBound + part.upperBound))
            .clamped(to: whole)
    }
}
