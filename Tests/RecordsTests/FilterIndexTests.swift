import Bytes
import Crypto
import Testing

@testable import Records

@Suite struct FilterIndexTests {
    /// Spellings that are read alike, and escapes.
    private static let pieces: [String] = [
        "a", "B", "ss", "ß", "\u{FC}", "u\u{308}", "\\u00dc", "\\n", "\u{212A}", "k", "ﬁ", "fi",
    ]

    private func text(_ random: inout RandomSource, pieces count: Int) -> [UInt8] {
        (0..<count).flatMap { _ in Array(Self.pieces[random.below(Self.pieces.count)].utf8) }
    }

    private func drawFilter(_ random: inout RandomSource) -> EventFilter {
        var filter = EventFilter()
        if random.below(4) == 0 { filter.hostName = text(&random, pieces: 1) }
        if random.below(4) == 0 {
            let isExcluded: Bool = random.below(2) == 0
            filter.values = [
                AttributeValue(.updatedIn, text(&random, pieces: 1), isExcluded: isExcluded)
            ]
        }
        if random.below(3) > 0 {
            let count: Int = 1 + random.below(3)
            let term = String(decoding: text(&random, pieces: count), as: UTF8.self)
            filter.search = TextCondition(term: term, in: .all)
        }
        return filter
    }

    private func drawRecord(_ random: inout RandomSource) -> [UInt8] {
        var parameters = EventParameters()
        var values: [UInt8] = []
        func take(_ count: Int) -> Range<Int> {
            let start: Int = values.count
            values += text(&random, pieces: count)
            return start..<values.count
        }
        parameters.hostName = take(1)
        parameters.updatedIn = take(1)
        parameters.scriptName = take(8)
        parameters.notes = take(20)
        parameters.canonicalNotes = parameters.notes
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: [], writtenBy: [], hash: SHA256(), to: &record)
        return record
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `every filter that accepts a record is a candidate, once`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var index = FilterIndex()
        var filters: [Int: EventFilter] = [:]
        var acceptedCount: Int = 0
        for id in 0..<150 {
            let filter: EventFilter = drawFilter(&random)
            filters[id] = filter
            index.insert(filter, id: id)
            let removed: Int = random.below(300)
            if filters.removeValue(forKey: removed) != nil { index.remove(id: removed) }
            let stored: [UInt8] = drawRecord(&random)
            let record = try RecordView(decoding: stored.span, at: 0, end: stored.count)
            let candidates: [Int] = index.candidates(for: record, in: stored.span)
            let accepting: Set<Int> = Set(
                filters.filter {
                    CompiledFilter($0.value).accepts(record, in: stored.span, recordedAt: .absent)
                }.keys)
            #expect(accepting.isSubset(of: candidates))
            #expect(Set(candidates).count == candidates.count)
            #expect(candidates.allSatisfy { filters[$0] != nil })
            acceptedCount += accepting.count
        }
        #expect(acceptedCount > 0)
    }
}
