import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct BackupBookTests {
    private func change(_ random: inout RandomSource) -> BackupChange {
        let directory = "/\(random.below(2) == 0 ? 0 : random.below(60))"
        if random.below(20) == 0 { return .watch(random.below(2) == 0) }
        if random.below(20) == 0 { return .retire(destination: "é:\(directory)") }
        var success = BackupReport.Success()
        (success.lastSequence, success.keep) = (random.next(), random.below(3))
        (success.isVerified, success.isUploaded) = (random.below(2) == 0, random.below(2) == 0)
        return .report(
            BackupReport(
                host: "é", directory: directory, trigger: .allCases[random.below(3)],
                time: Timestamp(microseconds: random.below(1 << 45)),
                result: random.below(3) == 0 ? .failed(reason: "full") : .succeeded(success)))
    }

    @Test(arguments: [UInt64(1), 2, 3])
    func `changes and the book survive their bytes, and damage is refused or kept`(seed: UInt64)
        throws
    {
        var (random, book) = (RandomSource(seed: seed), BackupBook())
        for _ in 0..<200 {
            let next = change(&random)
            let command = DirectoryCommand(
                request: Identifier(high: 1, low: 2), author: TokenID(3),
                change: .directory(.backup(next)))
            var bytes: [UInt8] = []
            command.append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try DirectoryCommand(&cursor, bytes.span)
            #expect(read == command)
            book.apply(next)
            bytes = section(book)
            #expect(try decode(bytes) == book)
            guard !bytes.isEmpty else { continue }
            bytes[random.below(bytes.count)] ^= 1 << random.below(8)
            guard var damaged = try? decode(bytes) else { continue }
            damaged.apply(next)
            #expect(try decode(section(damaged)) == damaged)
        }
    }

    @Test func `an unchanged book adds nothing to a state table`() {
        #expect(section(BackupBook()) == [])
    }

    private func section(_ book: BackupBook) -> [UInt8] {
        var bytes: [UInt8] = []
        book.appendSection(to: &bytes)
        return bytes
    }

    private func decode(_ bytes: [UInt8]) throws -> BackupBook {
        var (book, cursor) = (BackupBook(), ByteCursor(0..<bytes.count))
        try book.readSection(&cursor, bytes.span)
        try cursor.finish()
        return book
    }
}
