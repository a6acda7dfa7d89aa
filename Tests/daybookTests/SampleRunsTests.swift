import Monitoring
import PeerWire
import Records
import Testing
import Times

@testable import daybook

@Suite struct SampleRunsTests {
    /// Over a week, at changing times of day.
    private static let origins = (0..<9).map { 1_798_000_000 + $0 * 68_531 }

    @Test(arguments: origins)
    func `the samples have one script with each problem`(origin: Int) throws {
        let samples = SampleRuns(origin: origin)
        let scripts = Dictionary(
            grouping: samples.revisions(in: samples.firstSecond..<origin), by: \.script)
        var problems: [String: Set<ScriptProblem>] = [:]
        for (name, revisions) in scripts {
            let runs = Dictionary(revisions.map { ($0.start, $0) }) { $1 }.values
            let counted = runs.sorted { $0.start < $1.start }.enumerated().map { number, run in
                CountedRun(
                    sequence: Sequence(UInt64(number)),
                    startedAt: Timestamp(microseconds: Int64(run.start) * 1_000_000),
                    duration: run.stop.map { UInt64($0 - run.start) * 1_000_000 }
                        ?? CountedRun.running, isFailed: run.error != nil)
            }
            let history = ScriptHistory(
                key: ScriptKey(application: [], fileName: [], scriptName: []),
                hosts: [HostHistory(hostName: [], runs: counted)])
            let assessment = ScriptAssessment(
                history, zone: TimeZones.utc["UTC"],
                now: Timestamp(microseconds: Int64(origin) * 1_000_000))
            for finding in assessment.findings {
                problems[name, default: []].insert(finding.problem)
            }
        }
        #expect(
            problems == [
                "Sync web shop": [.failing], "Backup to NAS": [.overdue],
                "Export to accounting": [.hung], "Rebuild search index": [.slower],
            ])
    }

    @Test func `posting in steps gives the same revisions as posting at once`() {
        let samples = SampleRuns(origin: Self.origins[0])
        let (start, end) = (samples.origin, samples.origin + 7 * 86_400)
        let stepwise = stride(from: start, to: end, by: 600).flatMap {
            samples.revisions(in: $0..<$0 + 600)
        }
        #expect(stepwise == samples.revisions(in: start..<end))
        #expect(stepwise.count(where: \.isCorrected) == 1)
    }
}
