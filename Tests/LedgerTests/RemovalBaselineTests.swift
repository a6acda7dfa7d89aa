import Bytes
import Records
import Testing

@testable import Ledger

struct RemovalBaselineTests {
    /// A log with three sealed segments.
    private struct Fixture {
        var ledger: Ledger
        var log: TestLog

        init(rules: LogRules = .v4) throws {
            let begun = try TestLog.begin(rules: rules)
            ledger = begun.0
            log = begun.1
            for _ in 0..<3 { try ledger.apply(log.entry(.seal)) }
        }

        @discardableResult
        mutating func apply(_ payload: ControlPayload) throws -> LogIndex {
            var body: [UInt8] = []
            payload.append(to: &body)
            let entry = log.entry(payload.kind, body)
            try ledger.apply(entry)
            return entry.header.index
        }

        /// All three entries of a step.
        mutating func step(_ policy: UInt32, inputs: Int, isRecorded: Bool = true) throws {
            let digests = [Digest](repeating: .zero, count: inputs)
            let index = try apply(
                .compact(
                    Compaction(
                        inputs: digests, cut: .zero, policy: policy,
                        policyVersion: ledger.retention.version,
                        timeBound: Timestamp(microseconds: .max), generation: 1)))
            try apply(.compactDone(compaction: index, outputs: digests, isRecorded: isRecorded))
            try apply(.collect(compaction: index))
        }

        mutating func erasureStep(isRecorded: Bool) throws {
            let index = ledger.applied
            ledger.retention.deletedUsers(at: index)
            try step(CompactionPolicy.erasures.rawValue, inputs: 1, isRecorded: isRecorded)
        }

        /// The baseline after a restart from a state table.
        func reloaded() throws -> RemovalBaseline {
            var bytes: [UInt8] = []
            ledger.appendState(to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try Ledger(
                state: &cursor, bytes.span, format: ledger.stateFormat, seed: RevisionKey.Seed(1),
                archive: TestArchive())
            #expect(cursor.remaining == 0)
            return read.baseline
        }
    }

    @Test func `a log whose compactions all have records needs no baseline steps`() throws {
        var fixture = try Fixture()
        #expect(fixture.ledger.hasRemovalBaseline)
        try fixture.erasureStep(isRecorded: true)
        #expect(fixture.ledger.hasRemovalBaseline)
        #expect(try fixture.reloaded() == .complete)
    }

    @Test func `older rules have no baseline, and ask for none`() throws {
        var fixture = try Fixture(rules: .v3)
        try fixture.erasureStep(isRecorded: false)
        #expect(!fixture.ledger.hasRemovalBaseline && fixture.ledger.pendingBaseline == nil)
    }

    @Test func `after a compaction without records, every segment is recorded once`() throws {
        var fixture = try Fixture()
        try fixture.erasureStep(isRecorded: false)
        #expect(try fixture.reloaded() == .unknown, "the state table is as it was")
        #expect(fixture.ledger.pendingBaseline?.cause == .beforeUpgrade)
        try fixture.step(Compaction.baselinePolicy, inputs: 2)
        // Neither later segments nor other steps count, and a step past the end is void.
        try fixture.ledger.apply(fixture.log.entry(.seal))
        try fixture.erasureStep(isRecorded: true)
        try fixture.step(Compaction.baselinePolicy, inputs: 2)
        #expect(fixture.ledger.pendingBaseline?.remainingCount == 1)
        #expect(try fixture.reloaded() == fixture.ledger.baseline)
        try fixture.step(Compaction.baselinePolicy, inputs: 1)
        #expect(fixture.ledger.hasRemovalBaseline)
    }

    @Test func `undone compactions begin the baseline again`() throws {
        var fixture = try Fixture()
        try fixture.erasureStep(isRecorded: true)
        try fixture.apply(.compactAbandoned(compaction: .zero, .outputsLost))
        #expect(fixture.ledger.pendingBaseline?.cause == .outputsLost)
        #expect(fixture.ledger.pendingBaseline?.remainingCount == 3)
    }
}
