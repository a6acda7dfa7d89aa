import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct InvitationBookTests {
    private func change(_ random: inout RandomSource) -> InvitationChange {
        let node = NodeID(random.below(6))
        let digest = Digest([UInt8](repeating: random.below(4), count: Digest.byteCount))
        let end = Timestamp(microseconds: random.below(1 << 45))
        let changes: [InvitationChange] = [
            .create(InvitationRow(node: node, secretDigest: digest, expiresAt: end)),
            .fetch(node, secretDigest: .zero, keyDigest: digest), .end(node),
        ]
        return changes[random.below(3)]
    }

    @Test(arguments: [UInt64(1), 2, 3])
    func `changes and the book survive their bytes, and damage is refused or kept`(seed: UInt64)
        throws
    {
        var (random, book) = (RandomSource(seed: seed), InvitationBook())
        for _ in 0..<200 {
            let next = change(&random)
            var bytes: [UInt8] = []
            DirectoryCommand.Change.directory(.invitation(next)).append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try DirectoryCommand.Change(&cursor, bytes.span)
            #expect(read == .directory(.invitation(next)))
            book.apply(next)
            bytes = section(book)
            #expect(try decode(bytes) == book)
            #expect(bytes.isEmpty == book.rows.isEmpty)
            guard !bytes.isEmpty else { continue }
            bytes[random.below(bytes.count)] ^= 1 << random.below(8)
            guard var damaged = try? decode(bytes) else { continue }
            damaged.apply(next)
            #expect(try decode(section(damaged)) == damaged)
        }
    }

    private func section(_ book: InvitationBook) -> [UInt8] {
        var bytes: [UInt8] = []
        book.appendSection(to: &bytes)
        return bytes
    }

    private func decode(_ bytes: [UInt8]) throws -> InvitationBook {
        var (book, cursor) = (InvitationBook(), ByteCursor(0..<bytes.count))
        try book.readSection(&cursor, bytes.span)
        try cursor.finish()
        return book
    }
}
