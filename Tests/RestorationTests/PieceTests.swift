import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing

@testable import Restoration

struct PieceTests {
    /// A backup, the log that grew from it, and the entries between the two.
    private struct Followed {
        let backup: SimulatedDisk
        let log: ParentLog
        private(set) var entries: [[UInt8]] = []

        init() throws {
            var log = try ParentLog()
            try log.append(events: ["a", "b"])
            try log.seal()
            backup = SimulatedDisk(copying: log.disk)
            try log.append(events: ["c"])
            try log.createToken(11)
            try log.seal()
            try log.erase("a")
            try log.append(events: ["d", "e"])
            try log.seal()
            try log.append(events: ["f"])
            try log.append(events: ["g"])
            self.log = log
            let sealed = log.manifest.segments.dropFirst().compactMap {
                log.disk.contents(of: $0.file)
            }
            for segment in sealed + [log.openSegment.bytes] {
                var offset = SegmentHeader.encodedSize
                for entry in try TailPiece.entries(in: segment, from: offset) {
                    entries.append(Array(segment[offset..<(offset + entry.byteCount)]))
                    offset += entry.byteCount
                }
            }
        }

        /// Stores the first `count` entries as a chain of pieces of random lengths.
        @discardableResult
        func write(_ count: Int, to disk: SimulatedDisk, _ random: inout RandomSource) throws
            -> [TailPiece]
        {
            var pieces: [TailPiece] = []
            var rest = entries.prefix(count)
            while !rest.isEmpty {
                let length = 1 + Int(random.next() % 3)
                let piece = try TailPiece(
                    of: rest.prefix(length).flatMap(\.self), in: parentCluster,
                    after: pieces.last?.name.digest ?? .zero, checkpoint: nil)
                disk.replace("\(piece.name)", with: piece.bytes)
                pieces.append(piece)
                rest = rest.dropFirst(length)
            }
            return pieces
        }
    }

    private func restore(_ source: SimulatedDisk, isNode: Bool = false, until: Sequence? = nil)
        throws -> Restored
    {
        try Restoration(
            from: source, isNode: isNode, to: SimulatedDisk(),
            founding: genesis(childCluster, token: 7, at: 5_000), until: until, keepsTokens: true
        ).run { _ in }
    }

    @Test(arguments: 0..<UInt64(10))
    func `the pieces of two writers restore to the same log as the stopped node`(seed: UInt64)
        throws
    {
        var random = RandomSource(seed: seed)
        let followed = try Followed()
        let node = SimulatedDisk(copying: followed.log.disk)
        node.replace(followed.log.openSegment.name, with: followed.log.openSegment.bytes)
        let count = followed.entries.count
        try followed.write(count, to: followed.backup, &random)
        try followed.write(1 + Int(random.next() % UInt64(count)), to: followed.backup, &random)
        let (restored, expected) = (try restore(followed.backup), try restore(node, isNode: true))
        #expect(restored.size == Sequence(9))
        #expect(restored.parent == expected.parent)
        #expect(
            restored.manifest.segments.map(\.digest) == expected.manifest.segments.map(\.digest))
    }

    @Test(arguments: 0..<UInt64(5), [true, false])
    func `only a missing last piece gives a shorter log without an error`(
        seed: UInt64, isMissing: Bool
    )
        throws
    {
        var random = RandomSource(seed: seed)
        let followed = try Followed()
        let pieces = try followed.write(followed.entries.count, to: followed.backup, &random)
        for piece in pieces {
            let disk = SimulatedDisk(copying: followed.backup)
            var bytes = piece.bytes
            bytes[Int(random.next() % UInt64(bytes.count))] ^= 1
            disk.replace("\(piece.name)", with: bytes)
            if isMissing { disk.lose("\(piece.name)") }
            let end = piece.entries[0].firstSequence
            #expect(try restore(disk, until: end).size == end)
            if isMissing, piece.name == pieces.last?.name {
                #expect(try restore(disk).size == end)
                continue
            }
            let failure = #expect(throws: RestorationFailure.self) { try restore(disk) }
            guard case .lost(let loss)? = failure else {
                Issue.record("\(String(describing: failure)) is no loss")
                continue
            }
            #expect(!loss.isExact && loss.mayIncludeCommands)
        }
    }

    @Test func `a piece of another log, or from another place in the log, is refused`() throws {
        let followed = try Followed()
        for (cluster, entry) in [(childCluster, 0), (parentCluster, 1)] {
            let disk = SimulatedDisk(copying: followed.backup)
            let piece = try TailPiece(
                of: followed.entries[entry], in: cluster, after: .zero, checkpoint: nil)
            disk.replace("\(piece.name)", with: piece.bytes)
            #expect(try PieceChain(on: disk).defect?.cause == .malformed)
        }
    }

    @Test func `format 1 keeps its bytes, and a later format is named as such`() throws {
        let body = try Followed().entries[0]
        let zeros = String(repeating: "0", count: 64)
        let line =
            #""cluster_id":"\#(parentCluster)","first_index":4,"last_index":4,"next_sequence":3,"#
            + #""previous":"\#(zeros)","checkpoint":"note\u000a","key":"k"}"# + "\n"
        let bytes = Array((#"{"format":1,"# + line).utf8) + body
        let name = "00000000000000000004-\(zeros)-\(Hex.encode(SHA256().hash(bytes))).piece"
        let signed = TailPiece.SignedCheckpoint(note: "note\n", key: "k")
        let piece = try TailPiece(of: body, in: parentCluster, after: .zero, checkpoint: signed)
        #expect(piece.bytes == bytes)
        #expect(PieceName(name) == piece.name)
        #expect(try TailPiece(bytes, named: piece.name).checkpoint == signed)
        let later = Array((#"{"format":2,"# + line).utf8) + body
        let laterName = PieceName(
            lastIndex: 4, previous: .zero, digest: Digest(SHA256().hash(later)))
        #expect(throws: TailPiece.Defect.newer) { try TailPiece(later, named: laterName) }
    }
}
