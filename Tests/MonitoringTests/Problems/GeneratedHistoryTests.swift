import Monitoring
import Records
import Sampling
import Testing

struct GeneratedHistoryTests {
    @Test func `98 percent of planted problems are found, and few healthy scripts are flagged`() {
        var planted: [ScriptProblem: Int] = [:]
        var healthy: Int = 0
        var (missed, flagged): ([UInt64], [UInt64]) = ([], [])
        var (moved, flaggedAfterMove): (Int, [UInt64]) = (0, [])
        for seed: UInt64 in 1_000_000..<1_000_000 + UInt64(sampleSize(2_000)) {
            let script = GeneratedScript(seed: seed)
            let findings: [Finding] = ScriptAssessment(
                script.history, zone: script.zone, now: script.now
            ).findings
            if let problem = script.planted {
                planted[problem, default: 0] += 1
                if !findings.contains(where: { $0.problem == problem }) { missed.append(seed) }
            } else if script.disguise == .movedDaysAgo, script.trigger.isScheduled,
                findings.allSatisfy({ $0.problem == .overdue })
            {
                moved += 1
                if !findings.isEmpty { flaggedAfterMove.append(seed) }
            } else {
                healthy += 1
                if !findings.isEmpty { flagged.append(seed) }
            }
        }
        #expect(
            ScriptProblem.allCases.allSatisfy { planted[$0, default: 0] >= sampleSize(15) },
            "\(planted)")
        #expect(missed.count * 50 <= planted.values.reduce(0, +), "seeds \(missed)")
        #expect(flagged.count * 300 <= healthy, "seeds \(flagged)")
        // A daily job that has just moved to weekdays looks dead on its first weekends.
        #expect(flaggedAfterMove.count * 10 <= moved, "seeds \(flaggedAfterMove)")
    }
}
