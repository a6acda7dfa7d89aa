import Bytes
import Records
import Testing

struct RemovedRangesTests {
    private func draw(_ random: inout RandomSource, counts: [Int]) -> RemovedRanges {
        var drawn = RemovedRanges()
        let slug = [UInt8](repeating: UInt8(ascii: "a"), count: Limits.applicationBytes)
        for audience in [RemovedRanges.Audience.all, .application(slug: slug), .owner(number: 7)] {
            let ranges = (0..<counts[random.below(counts.count)]).map { _ in
                let first = random.next() >> 4
                return Sequence(first)...Sequence(first + random.next() >> 24)
            }
            drawn.add(ranges, for: audience)
        }
        return drawn
    }

    private func decode(_ bytes: [UInt8], at sequence: UInt64) throws -> RemovalRecord? {
        let view = try RecordView(decoding: bytes.span, at: 0, end: bytes.count)
        return RemovalRecord(view, in: bytes.span, sequence: Sequence(sequence))
    }

    @Test(arguments: 0..<UInt64(6))
    func `the parts fit records and add up to the whole`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let whole = draw(&random, counts: [0, 1, 984, 992, 993, 2_100])
        var joined = RemovedRanges()
        for part in whole.split() {
            var record = RemovalRecord(cause: "expire", cut: .zero, timeBound: nil, ranges: [])
            record.readers = part
            var bytes: [UInt8] = []
            record.append(to: &bytes)
            #expect(part.size <= RemovedRanges.recordLimit && bytes.count < Limits.recordBytes / 2)
            let read = try #require(try decode(bytes, at: 1 << 61))
            for group in read.readers.groups { joined.add(group.ranges, for: group.audience) }
        }
        #expect(joined == whole)
    }

    @Test func `changed bytes are refused or read as they stand`() throws {
        var random = RandomSource(seed: 1)
        for _ in 0..<500 {
            let whole = draw(&random, counts: [0, 1, 3])
            var bytes: [UInt8] = []
            whole.append(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let intact = try RemovedRanges(&cursor, bytes.span)
            #expect(intact == whole)
            bytes[random.below(bytes.count)] = [0, 1, 2, 0x7f, 0xff][random.below(5)]
            cursor = ByteCursor(0..<bytes.count)
            guard let read = try? RemovedRanges(&cursor, bytes.span) else { continue }
            var again: [UInt8] = []
            read.append(to: &again)
            #expect(bytes.starts(with: again))
        }
    }

    @Test(arguments: [
        "1", "{}", #"{"lengths":[1]}"#, #"{"lengths":[1,0]}"#, #"{"lengths":[5,6]}"#,
        #"{"lengths":[1,-1]}"#, #"{"owner":65536,"lengths":[1,1]}"#,
    ])
    func `a record with impossible ranges is refused`(group: String) throws {
        func read(_ group: String) throws -> RemovalRecord? {
            let details = #"{"cause":"expire","cut":1,"ranges":[],"readers":[\#(group)]}"#
            let bytes = RecordEncoder.administration(
                action: RemovalRecord.action, subject: "", details: Array(details.utf8),
                application: "", writtenBy: "w")
            return try decode(bytes ?? [], at: 10)
        }
        #expect(try read(group) == nil)
        let good = try read(#"{"lengths":[5,5]}"#)
        #expect(good?.readers.ranges(within: .all) == [Sequence(5)...Sequence(9)])
    }
}
