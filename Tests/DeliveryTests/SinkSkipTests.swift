import Bytes
import Ledger
import PeerWire
import Records
import Sampling
import Testing

@testable import Delivery

/// Every event of a sink is delivered or listed as skipped.
@Suite struct SinkSkipTests {
    private static let everything: Range<Sequence> = Sequence.zero..<Sequence.greatest

    private static func refusing(_ bad: Set<UInt64>) -> ([UInt64]) -> SinkOutcome {
        { sent in sent.contains(where: bad.contains) ? .refused("HTTP 400") : .taken }
    }

    /// Events 10 to 19, of which the receiver has refused `bad`.
    private func bench(skipping bad: Set<UInt64>) -> SinkBench {
        var bench = SinkBench()
        bench.events = Array(10...19)
        bench.serve(seconds: 20, Self.refusing(bad))
        return bench
    }

    @Test func `a receiver that refuses everything pauses the sink after five events`() {
        var bench = SinkBench()
        bench.events = Array(10...29)
        bench.serve(seconds: 30) { _ in .refused("HTTP 400") }
        #expect(bench.sink?.sink?.pause == "6 refusals in a row: HTTP 400")
        #expect(bench.sink?.position == Sequence(15))
        #expect(bench.skipped.map(\.lowerBound) == [10, 11, 12, 13, 14])
        #expect(bench.told.map(\.state) == ["sink-refused", "sink-paused"])
        bench.make(.pauseSink(SinkBench.row.id, false))
        bench.serve(seconds: 30)
        #expect(bench.taken == Array(15...29))
    }

    @Test func `refusals between successes never pause it`() {
        var bench = SinkBench()
        bench.events = Array(10...29)
        bench.serve(seconds: 60, Self.refusing(Set(stride(from: 11, to: 30, by: 2))))
        #expect(bench.sink?.sink?.pause == nil && bench.history.skippedCount == 10)
    }

    @Test func `a refused event is not passed before the log lists it`() {
        var bench = SinkBench()
        bench.events = Array(10...13)
        bench.losesReports = true
        bench.serve(seconds: 20, Self.refusing([11]))
        #expect(bench.taken == [10] && bench.sink?.position == Sequence(11))
        bench.losesReports = false
        bench.serve(seconds: 5, Self.refusing([11]))
        #expect(bench.taken == [10, 12, 13] && bench.skipped == [11..<12])
    }

    @Test func `a full list pauses the sink instead of forgetting`() {
        var bench = SinkBench(desks: 1, SinkBench.row(.webhook))
        let limit = UInt64(SinkHistory.skippedLimit)
        for step in 1...limit { bench.change(.resume(from: Sequence(10 + step))) }
        bench.events = [2_000, 2_001]
        bench.serve(seconds: 5, Self.refusing([2_000]))
        #expect(bench.sink?.sink?.pause == "1000 skips are listed; the next: HTTP 400")
        #expect(bench.taken.isEmpty && bench.history.skippedCount == limit)
        bench.change(.dismiss(Self.everything))
        bench.make(.pauseSink(SinkBench.row.id, false))
        bench.serve(seconds: 5, Self.refusing([2_000]))
        #expect(bench.taken == [2_001] && bench.skipped == [2_000..<2_001])
    }

    @Test func `resent events leave the list only if the receiver takes them`() {
        var bench: SinkBench = bench(skipping: [11, 14, 17])
        bench.taken = []
        bench.events.removeAll { $0 == 17 }
        bench.change(.resend(Self.everything))
        bench.serve(seconds: 10, Self.refusing([14]))
        #expect(bench.taken == [11] && bench.skipped == [14..<15, 17..<18])
        #expect(bench.history.skipped.last?.reason.hasPrefix("it was compacted") == true)
        #expect(bench.history.resendingCount == 0 && bench.sink?.position == Sequence(20))
        bench.change(.resend(Sequence(14)..<Sequence(15)))
        bench.change(.dismiss(Sequence(15)..<Sequence(20)))
        bench.events.append(20)
        bench.serve(seconds: 10)
        #expect(bench.taken == [11, 14, 20] && bench.skipped.isEmpty && bench.told.isEmpty)
    }

    @Test func `a resend leaves the notification of unlisted skips unread`() {
        var bench = SinkBench()
        let old = SinkReport(
            sink: SinkBench.row.id, reader: Identifier(high: 9, low: 9), round: 0,
            .refused(Sequence(10), "HTTP 413"))
        bench.make(.mail(.reports([.sink(old)])))
        bench.events = Array(10...19)
        bench.serve(seconds: 20, Self.refusing([14]))
        #expect(bench.told.map(\.state) == ["sink-refused", "sink-refused"])
        bench.change(.resend(Self.everything))
        bench.serve(seconds: 10)
        #expect(bench.skipped.isEmpty && bench.told.map(\.state) == ["sink-refused"])
    }

    @Test func `a partial success lists its whole batch`() {
        var bench = SinkBench()
        bench.events = Array(10...19)
        bench.serve(seconds: 5) { _ in .takenInPart("2 were rejected", rejected: 2) }
        #expect(bench.skipped == [10..<20] && bench.history.skippedCount == 2)
        #expect(bench.history.skipped.first?.cause == .rejected)
    }

    @Test func `resuming further on lists the gap, and a resend finds its refused events`() {
        var bench = SinkBench()
        bench.events = Array(10...29)
        bench.change(.resume(from: Sequence(25)))
        bench.serve(seconds: 5)
        #expect(bench.taken == Array(25...29) && bench.skipped == [10..<25])
        bench.taken = []
        bench.change(.resend(Self.everything))
        bench.serve(seconds: 30, Self.refusing([13]))
        #expect(bench.taken == Array(10...12) + Array(14...24) && bench.skipped == [13..<14])
    }

    @Test func `a resend that is refused throughout ends with everything still listed`() {
        var bench = SinkBench()
        bench.events = Array(10...99)
        bench.change(.resume(from: Sequence(100)))
        bench.change(.resend(Self.everything))
        bench.serve(seconds: 30) { _ in .refused("HTTP 400") }
        #expect(bench.skipped.flatMap { $0 } == Array(10...99) && bench.skipped.count == 6)
        #expect(bench.history.resendingCount == 0 && bench.sink?.sink?.pause == nil)
    }

    @Test func `an attempt from before a rewind does not move the position`() {
        var bench: SinkBench = bench(skipping: [11, 17])
        bench.events.append(20)
        bench.pass()
        bench.answer(20...20)
        bench.pass()
        bench.change(.resume(from: Sequence(15)))
        bench.pass(seconds: 2)
        #expect(bench.attempts.count == 1 && bench.questions.isEmpty)
        bench.finish(.taken)
        bench.taken = []
        bench.serve(seconds: 5)
        #expect(bench.taken == Array(15...20) && bench.skipped == [11..<12])
    }

    @Test func `an update drops what was read, and ends the wait for a retry`() {
        var bench = SinkBench()
        bench.events = [10, 11]
        bench.serve(seconds: 3) { _ in .later("HTTP 429", seconds: 3_000) }
        var update = SinkUpdate()
        update.address = "https://example.org"
        bench.change(.update(update))
        #expect(!bench.history.health.isFailing)
        bench.pass()
        #expect(bench.attempts.isEmpty)
        bench.answer(11...11)
        bench.pass()
        #expect(bench.sent == [11] && bench.attempts.last?.attempt.form.address == update.address)
    }

    @Test func `a report about a deleted sink does not touch its successor`() {
        var bench = SinkBench()
        bench.pass(seconds: 2)
        let range = SkippedRange(
            Sequence(12)..<Sequence(13), cause: .refused, reason: "")
        let report: MailReport = .sink(
            SinkReport(
                sink: SinkBench.row.id, reader: Identifier(high: 1, low: 1), round: 0,
                createdAt: bench.sink?.createdAt, .skipped(range)))
        #expect(bench.directory.isNews(report, at: bench.wall))
        bench.make(.deleteSubscription(SinkBench.row.id))
        bench.make(.createSubscription(SinkBench.row))
        bench.pass(seconds: 2)
        #expect(bench.sink?.reader == Identifier(high: 1, low: 1))
        #expect(!bench.directory.isNews(report, at: bench.wall))
    }

    @Test func `the first error and success are logged at once, and then nothing grows`() {
        var bench = SinkBench()
        bench.events = [10]
        bench.serve(seconds: 2) { _ in .later("HTTP 503") }
        #expect(bench.history.health.isFailing && bench.history.health.lastError == "HTTP 503")
        var version: UInt64 = bench.directory.version
        bench.serve(seconds: 200) { _ in .later("HTTP 503") }
        #expect(bench.directory.version == version)
        while bench.taken.isEmpty { bench.serve(seconds: 1) }
        bench.serve(seconds: 2)
        #expect(!bench.history.health.isFailing && bench.history.health.lastSuccessAt != .absent)
        version = bench.directory.version
        bench.serve(seconds: 600)
        #expect(bench.directory.version == version)
    }

    @Test func `conditions hide no administrative events`() {
        var bench = SinkBench(SinkBench.row(.splunk, options: .administration))
        bench.pass()
        let request: SliceRequest? = bench.questions.last?.question.slice(filter: EventFilter())
        #expect(request?.filter.resources == .allAdministration)
    }

    @Test func `older rules notify of the readers that have not finished a compacted segment`() {
        var bench: SinkBench = bench(skipping: [12])
        for number in 0..<25 {
            let row = SubscriptionRow(
                name: "s\(number)", application: "planox2", reach: .all, filters: [], term: "",
                maker: "1", position: Sequence(number < 23 ? 15 : 20))
            bench.make(.createSubscription(row))
        }
        let early: MailReport = .compactionPassed(Sequence(0)..<Sequence(12))
        #expect(!bench.directory.isNews(early, at: bench.wall))
        bench.make(.mail(.reports([.compactionPassed(Sequence(5)..<Sequence(20))])))
        let states: [String] = bench.told.map(\.state)
        #expect(states.count { $0 == "sink-compacted" } == 1)
        #expect(states.count { $0 == "subscription-compacted" } == 21)
        #expect(bench.told.last?.reason == "3 more had not read through sequence 19")
    }

    @Test(arguments: 0..<UInt64(sampleSize(40)))
    func `whatever receiver and administrator do, no event goes unaccounted`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        var bench = SinkBench(SinkBench.row(seed % 2 == 0 ? .otlp : .webhook))
        bench.events = (10..<70 as Range<UInt64>).filter { $0 == 69 || random.below(4) > 0 }
        for _ in 0..<40 {
            bench.losesReports = random.below(5) == 0
            switch random.below(8) {
            case 0: bench.change(.resend(Sequence(random.below(70))..<Sequence.greatest))
            case 1: bench.change(.resume(from: Sequence(10 + random.below(60))))
            case 2: bench.change(.update(SinkUpdate()))
            case 3, 4: bench.make(.pauseSink(SinkBench.row.id, random.below(3) == 0))
            default: break
            }
            bench.serve(seconds: 2) { _ in
                let outcomes: [SinkOutcome] = [
                    .taken, .taken, .taken, .refused("no"), .refused("no", event: 2),
                    .takenInPart("some", rejected: 1), .later("not now"), .paused("401"),
                ]
                return outcomes[random.below(8)]
            }
            let position: UInt64 = bench.sink?.position.value ?? 0
            let lost: [UInt64] = bench.events.filter { event in
                event < position && !bench.taken.contains(event)
                    && !bench.skipped.contains { $0.contains(event) }
            }
            try #require(lost.isEmpty)
            let whole: [UInt8] = bench.directory.whole
            let copy = try Directory(whole: whole.span)
            try #require(copy == bench.directory)
        }
        bench.losesReports = false
        bench.make(.pauseSink(SinkBench.row.id, false))
        bench.serve(seconds: 5)
        bench.change(.resend(Self.everything))
        bench.serve(seconds: 120)
        #expect(Set(bench.taken) == Set(bench.events) && bench.skipped.isEmpty)
    }

    @Test(arguments: 0..<UInt64(sampleSize(20)))
    func `changes and reports survive encoding, and damaged ones never trap`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let sequences: Range<Sequence> = Sequence(random.below(9))..<Sequence(10 + random.below(9))
        let range = SkippedRange(sequences, count: 3, cause: .rejected, reason: "why")
        var health = SinkHealth()
        health.noteError("no", isRetried: true, at: Timestamp(microseconds: 7))
        var update = SinkUpdate()
        (update.filters, update.term, update.enabled) = (["host_name:h"], "", .batches)
        var bench = SinkBench()
        bench.pass()
        let id: SubscriptionID = SinkBench.row.id
        let news: [SinkReport.News] = [
            .skipped(range), .resent(sequences, missing: range), .health(health), .paused("p"),
        ]
        let reports: [MailReport] = news.map {
            .sink(
                SinkReport(
                    sink: id, reader: Identifier(high: 1, low: 1), round: 0,
                    createdAt: bench.sink?.createdAt, $0))
        }
        let changes: [DirectoryChange] = [
            .mail(.reports(reports + [.compactionPassed(sequences)])),
            .mail(.reports([.revisionsLost([AffectedReader(id, at: .zero, recordedAt: .absent)])])),
            .changeSink(id, .update(update)), .changeSink(id, .resume(from: Sequence(30))),
            .changeSink(id, .resend(sequences)), .changeSink(id, .dismiss(sequences)),
        ]
        for change in changes {
            var bytes: [UInt8] = []
            DirectoryCommand.Change.directory(change).append(to: &bytes)
            #expect(Self.decoded(bytes) == .directory(change))
            for _ in 0..<200 {
                var damaged: [UInt8] = bytes
                damaged[1 + random.below(bytes.count - 1)] = UInt8(random.below(256 as Int))
                guard let read = Self.decoded(damaged) else { continue }
                var directory: Directory = bench.directory
                _ = directory.apply(read, at: bench.wall)
                let whole: [UInt8] = directory.whole
                #expect((try? Directory(whole: whole.span)) != nil)
            }
        }
    }

    private static func decoded(_ bytes: [UInt8]) -> DirectoryCommand.Change? {
        var cursor = ByteCursor(0..<bytes.count)
        return try? DirectoryCommand.Change(&cursor, bytes.span)
    }
}
