import Bytes
import Crypto

// Invariant: a state table has no section for anchors until an entry has set one, so older logs keep
// their digests.

/// The tree sizes that somebody outside holds a root of. Expiry keeps the hashes that prove
/// consistency from them.
package struct TreeAnchors: Equatable, Sendable {
    /// Anchors of the log's tree. A further one replaces the one with the smallest size.
    package static let limit: Int = 64
    /// The holders that stand for backups: the checkpoint of the newest run, and the one that its
    /// directory had before, which stays there if the run fails.
    package static let backupCheckpoint: UInt64 = 1
    package static let backupPrevious: UInt64 = 2

    private static let sectionTag: UInt8 = StateSection.anchors.rawValue

    private struct Anchor: Equatable, Sendable {
        let holder: UInt64
        let size: UInt64
    }

    /// Sorted by size, then by when they were set.
    private var anchors: [Anchor] = []

    package init() {}

    package static func holder(ofWitness name: String) -> UInt64 {
        SHA256().hash(Array(name.utf8)).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    package var sizes: [UInt64] { anchors.map(\.size) }

    /// 0 for a holder without an anchor.
    package func size(of holder: UInt64) -> UInt64 {
        anchors.first { $0.holder == holder }?.size ?? 0
    }

    /// An anchor never goes back: reports of several gateways may overtake each other.
    mutating func raise(_ holder: UInt64, to size: UInt64) {
        guard size > self.size(of: holder) else { return }
        anchors.removeAll { $0.holder == holder }
        if anchors.count == Self.limit { anchors.removeFirst() }
        anchors.insert(Anchor(holder: holder, size: size), at: anchors.count { $0.size <= size })
    }

    func appendSection(to bytes: inout [UInt8]) {
        guard !anchors.isEmpty else { return }
        bytes += [Self.sectionTag, UInt8(anchors.count)]
        for anchor in anchors {
            bytes.append(littleEndian: anchor.holder)
            bytes.append(littleEndian: anchor.size)
        }
    }

    mutating func readSection(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.sectionTag else { return }
        _ = try cursor.take(1)
        let count = Int(try cursor.integer(bytes, as: UInt8.self))
        guard (1...Self.limit).contains(count) else { throw ByteDefect(offset: cursor.offset - 1) }
        for _ in 0..<count {
            let holder: UInt64 = try cursor.integer(bytes)
            anchors.append(Anchor(holder: holder, size: try cursor.integer(bytes)))
        }
    }
}
