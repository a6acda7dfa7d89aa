import Glibc
import Records
import Testing

/// DAYBOOK_TEST_HISTORIES says how many histories are drawn.
struct SilenceTests {
    private static let parts: Int = 4

    @Test(arguments: 0..<parts)
    func `each target's last message matches each job's state`(part: Int) {
        let count =
            unsafe getenv("DAYBOOK_TEST_HISTORIES").flatMap { unsafe Int(String(cString: $0)) }
            ?? 300
        var faults: [String] = []
        var states: Set<Set<String>> = []
        for seed in stride(from: part, to: count, by: Self.parts) {
            let history = SiteHistory(seed: UInt64(seed))
            let models = SiteHistory.jobs.map { JobModel($0, in: history) }
            if let fault = Self.firstFault(of: SitePlay(history), models) {
                faults.append("seed \(seed): \(fault)")
            }
            states.formUnion(models.map(\.problems))
        }
        let faultCount = faults.count
        #expect(faultCount == 0, "\(faults.prefix(6).joined(separator: "\n"))")
        #expect(states.isSuperset(of: [[], ["failing"], ["hung"], ["overdue"]]))
    }

    private static func firstFault(of play: SitePlay, _ models: [JobModel]) -> String? {
        guard play.falseRecoveryCount == 0 else { return "a recovery without a good run" }
        let marks = SiteHistory.jobs.map(SitePlay.mark)
        for target in play.targets {
            let told = play.told[target] ?? []
            guard told.allSatisfy({ marks.contains($0.subject) }) else {
                return "\(target) heard of an unknown job"
            }
            for (job, model) in models.enumerated() {
                let heard = Set(told.filter { $0.subject == marks[job] }.map(\.problem.slug))
                let allowed = model.problems.union(model.awaitsResult ? ["overdue"] : [])
                if !model.problems.isSubset(of: heard) || !heard.isSubset(of: allowed) {
                    return
                        "job \(job) is \(model.problems.sorted()), but \(target) heard \(heard.sorted())"
                }
            }
        }
        return nil
    }
}
