import Bytes
import Records
import Testing

@testable import Ledger

@Suite struct CopyBookTests {
    private func report(_ random: inout RandomSource) -> CopyReport {
        let writer: UInt64 = random.below(3)
        var report = CopyReport(
            destination: "s3://é/\(random.below(2) == 0 ? 0 : random.below(60))",
            writer: Identifier(high: 1, low: writer), host: "h\(writer)")
        if random.below(2) == 0 { report.until = Sequence(random.below(1 << 40)) }
        if random.below(3) == 0 { report.failure = "denied" }
        report.releases = random.below(4) == 0
        return report
    }

    @Test(arguments: [UInt64(1), 2, 3])
    func `reports and the book survive their bytes, and a repeated report is no news`(seed: UInt64)
        throws
    {
        var (random, book) = (RandomSource(seed: seed), CopyBook())
        #expect(section(book) == [])
        for step in 1...Int64(200) {
            let next = report(&random)
            let command = DirectoryCommand(
                request: Identifier(high: 0, low: 0), author: TokenID(0),
                change: .directory(.backup(.copy(next))))
            var bytes: [UInt8] = []
            command.append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try DirectoryCommand(&cursor, bytes.span)
            #expect(read == command && read.isBookkeeping)
            let (before, isNews) = (book, book.isNews(next))
            book.apply(next, at: Timestamp(microseconds: step))
            #expect(isNews == (book != before) && !book.isNews(next))
            if before.row(at: next.destination)?.accepts(next.writer) == false { #expect(!isNews) }
            #expect(book.rows.count <= CopyBook.limit)
            bytes = section(book)
            #expect(try decode(bytes) == book)
            bytes[random.below(bytes.count)] ^= 1 << random.below(8)
            guard let damaged = try? decode(bytes) else { continue }
            #expect(try decode(section(damaged)) == damaged)
        }
    }

    private func section(_ book: CopyBook) -> [UInt8] {
        var bytes: [UInt8] = []
        book.appendSection(to: &bytes)
        return bytes
    }

    private func decode(_ bytes: [UInt8]) throws -> CopyBook {
        var (book, cursor) = (CopyBook(), ByteCursor(0..<bytes.count))
        try book.readSection(&cursor, bytes.span)
        return book
    }
}
