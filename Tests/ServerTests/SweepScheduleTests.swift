import Records
import Testing

@testable import Server

@Suite struct SweepScheduleTests {
    @Test func `a sweep gets only the slots that are due, each once`() {
        var schedule = SweepSchedule(periodNanoseconds: 10)
        for slot in 0..<1_000 { schedule.schedule(slot, at: Instant(nanoseconds: 505)) }
        schedule.schedule(7, at: .zero)
        schedule.schedule(3, at: Instant(nanoseconds: 25))
        schedule.schedule(9, at: nil)
        let due: [[Int]] = [15, 20, 499, 9_000, 9_010].map {
            schedule.takeDue(now: Instant(nanoseconds: $0))
        }
        #expect(due == [[7], [3], [], (0..<1_000).filter { ![3, 7, 9].contains($0) }, []])
    }
}
