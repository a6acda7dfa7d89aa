import Bytes
import Records

/// Tells a write that a crash cut from one that was whole and is damaged now.
///
/// In front of the writer files are zeros, and disks write a sector whole or not at all. So a cut write
/// has left zeros in a sector that it was to fill. Of groups with a sector of zeros in them nobody can
/// tell: those are acknowledged when a persist record covers them.
///
/// These wait for the record too:
/// - The first group of a segment, because damage to the header hides what follows.
/// - The first group after a start or a truncation, because the newest record does not yet say that the
///   end is open.
/// - A SEAL, because its segment is archived next.
/// - A change of members, because a repair has to know the voters.
/// - Everything with one voter, because nobody could help with a damaged end, and under rules below 3,
///   because release 0.1 would cut it.
///
/// Rejected:
/// - Always waiting for the record: a second wait for the disk on every event.
/// - Announcing a group before writing it: damage in the last group would still look torn.
/// - Writing the record at the same time as the group: after a power failure, all nodes could have the
///   record and none the entry, and an intact cluster would refuse to start.
enum CutWrite {
    /// Disks with larger sectors write several of these.
    static let sectorSize = 512
    /// Bytes other than zero in a sector that was written. With one bit flipped, a written sector has
    /// still more of them than one that was not.
    private static let leastBytes = 3

    /// Whether the group at `offset` of its file fills each of its sectors visibly.
    static func canBeTold(_ parts: [[UInt8]], at offset: Int) -> Bool {
        var position = offset
        var found = 0
        for part in parts {
            var place = 0
            while place < part.count {
                let end = min(part.count, place + sectorSize - position % sectorSize)
                found += count(part.span.extracting(place..<end), upTo: leastBytes)
                position += end - place
                place = end
                guard position.isMultiple(of: sectorSize) else { continue }
                if found < leastBytes { return false }
                found = 0
            }
        }
        return position.isMultiple(of: sectorSize) || found >= leastBytes
    }

    /// Whether the bad entry at `offset` is one of a write that was cut.
    static func isCut(_ bytes: Span<UInt8>, at offset: Int) -> Bool {
        let end = offset + (byteCount(bytes, at: offset) ?? EntryHeader.encodedSize)
        guard end <= bytes.count else { return true }
        var begin = offset
        while begin < end {
            let next = min((begin / sectorSize + 1) * sectorSize, bytes.count)
            let sector = bytes.extracting(begin..<next)
            if count(sector, upTo: leastBytes - 1) < leastBytes - 1 { return true }
            begin = next
        }
        return false
    }

    /// How many entries were written from the one at `offset` on, at most.
    static func entryCount(_ bytes: Span<UInt8>, from offset: Int) -> Int {
        var begin = offset
        var count = 0
        while let byteCount = byteCount(bytes, at: begin) {
            begin += byteCount
            count += 1
        }
        var end = bytes.count
        while end > begin, bytes[end - 1] == 0 { end -= 1 }
        // One whose lengths are damaged hides where the next begins.
        return count + (max(0, end - begin) + EntryHeader.encodedSize - 1) / EntryHeader.encodedSize
    }

    /// Bytes of the entry at `offset` by its two lengths; nil when these disagree, as in zeros.
    private static func byteCount(_ bytes: Span<UInt8>, at offset: Int) -> Int? {
        guard offset + EntryHeader.encodedSize <= bytes.count else { return nil }
        let whole = Int(bytes.littleEndian(UInt32.self, at: offset + 4))
        let body = Int(bytes.littleEndian(UInt32.self, at: offset + 48))
        return whole == EntryHeader.paddedSize(bodyByteCount: body) ? whole : nil
    }

    /// Bytes other than zero, counted up to `limit`.
    private static func count(_ bytes: Span<UInt8>, upTo limit: Int) -> Int {
        var found = 0
        for place in bytes.indices where bytes[place] != 0 {
            found += 1
            if found >= limit { break }
        }
        return found
    }
}
