import PeerWire
import Records
import Synchronization
import Testing
import Times

@testable import Monitoring

struct PatternlessRunsTests {
    private let known: PatternlessRuns = {
        let contents = Mutex(PatternlessRuns.Contents())
        return PatternlessRuns { body in contents.withLock { body(&$0) } }
    }()
    private let daily: [CountedRun] = (0..<20).map {
        WrittenRuns.run(MonitorBench.origin + $0 * 86_400)
    }

    private func isSearched(_ runs: [CountedRun], zone: ZoneRules = .utc) -> Bool {
        var isSearched: Bool = false
        _ = known.schedule(of: runs[...], zone: zone) {
            isSearched = true
            return nil
        }
        return isSearched
    }

    @Test func `only the same runs in the same zone are not searched again`() {
        #expect(isSearched(daily))
        #expect(!isSearched(daily))
        #expect(isSearched(daily, zone: RuleZones.vienna))
        for offset in daily.indices {
            var (erased, revised) = (daily, daily)
            erased.remove(at: offset)
            revised[offset].duration += 1
            #expect(isSearched(erased))
            #expect(isSearched(revised))
        }
    }

    @Test func `a schedule is found each time`() {
        for _ in 0..<2 {
            let schedule = JobSchedule(learnedFrom: daily[...], zone: .utc, patternless: known)
            #expect(schedule?.expectation == .observed)
        }
    }
}
