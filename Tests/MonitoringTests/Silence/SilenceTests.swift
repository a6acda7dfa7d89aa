import Glibc
import Records
import Testing

@testable import Ledger

/// DAYBOOK_TEST_HISTORIES says how many histories are drawn.
struct SilenceTests {
    private static let parts: Int = 4

    /// The messages about job 0 that receivers refuse.
    private enum Refusal: CaseIterable {
        case none, all, alone, openings, some

        private static let mark = SitePlay.mark(of: 0)

        func applies(to mail: OwedMail) -> Bool {
            let own = mail.incidentItems.map(\.incident).filter { $0.key.subject == Self.mark }
            return switch self {
            case .none: false
            case .all: !own.isEmpty
            case .alone: own.count == mail.incidentItems.count
            case .openings: own.contains { $0.closure == nil }
            case .some: own.contains { $0.id % 3 == 1 }
            }
        }
    }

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
            let refusal = seed % 7 < 3 ? .none : Refusal.allCases[seed % 5]
            let play = SitePlay(
                history, status: [400, 403, 500][seed % 3], refusing: refusal.applies)
            if let fault = Self.firstFault(of: play, models, refusal) {
                faults.append("seed \(seed): \(fault)")
            }
            states.formUnion(models.map(\.problems))
        }
        let faultCount = faults.count
        #expect(faultCount == 0, "\(faults.prefix(6).joined(separator: "\n"))")
        #expect(states.isSuperset(of: [[], ["failing"], ["hung"], ["overdue"]]))
    }

    private static func firstFault(of play: SitePlay, _ models: [JobModel], _ refusal: Refusal)
        -> String?
    {
        guard play.falseRecoveryCount == 0 else { return "a recovery without a good run" }
        let marks = SiteHistory.jobs.map(SitePlay.mark)
        for target in play.targets {
            let told = play.told[target] ?? []
            guard told.allSatisfy({ marks.contains($0.subject) }) else {
                return "\(target) heard of an unknown job"
            }
            let isReported = play.directory.mail.notifications.contains {
                $0.recipient == target && [.retrying, .givenUp].contains($0.state)
            }
            // Job 0's news may be missing only if that is reported.
            for (job, model) in models.enumerated() where job > 0 || refusal == .none || !isReported
            {
                let heard = Set(told.filter { $0.subject == marks[job] }.map(\.problem.slug))
                let givenUp = play.givenUp[target, default: []].filter { $0.subject == marks[job] }
                let allowed = model.problems.union(model.awaitsResult ? ["overdue"] : []).union(
                    givenUp.map(\.problem.slug))
                if !model.problems.isSubset(of: heard) || !heard.isSubset(of: allowed) {
                    return
                        "job \(job) is \(model.problems.sorted()), but \(target) heard \(heard.sorted())"
                }
            }
        }
        return nil
    }
}
