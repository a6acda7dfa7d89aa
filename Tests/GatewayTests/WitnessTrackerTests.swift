import Records
import Testing
import Transparency

@testable import Gateway

@Suite struct WitnessTrackerTests {
    private static func at(_ seconds: UInt64) -> Instant {
        Instant(nanoseconds: seconds * 1_000_000_000)
    }

    private static func note(_ size: UInt64) -> [UInt8] {
        Array("log\n\(size)\nAAAA\n\n\u{2014} log BBBB\n".utf8)
    }

    private static func body(_ size: UInt64) throws -> NoteBody {
        try #require(NoteBody(endOf: note(size)))
    }

    @Test func `a size that another gateway had signed is no conflict`() throws {
        var tracker = WitnessTracker(name: "w")
        let first = tracker.begin(logSize: 10, now: Self.at(1))
        tracker.take(.hasSize(10), now: Self.at(1))
        let second = tracker.begin(logSize: 10, now: Self.at(1))
        #expect(first && second && tracker.oldSize == 10)
        tracker.take(.signed("line", try Self.body(10)), now: Self.at(1))
        #expect(tracker.status == WitnessStatus(name: "w", signedSize: 10))
        let asks = [300, 301].map { tracker.begin(logSize: 10, now: Self.at($0)) }
        #expect(asks == [false, true])
    }

    @Test func `a witness that is ahead is a conflict once the cluster says so`() {
        var tracker = WitnessTracker(name: "w")
        tracker.take(.hasSize(57), now: Self.at(1))
        tracker.noteNoProof(isAbsent: false, logSize: 10, now: Self.at(1))
        #expect(tracker.status.conflictSize == nil)
        tracker.noteNoProof(isAbsent: true, logSize: 10, now: Self.at(2))
        tracker.take(.failed("unreachable"), now: Self.at(3))
        #expect(tracker.status.conflictSize == 57)
        let asks = tracker.begin(logSize: 10, now: Self.at(5))
        #expect(asks && tracker.oldSize == 0)
    }

    @Test func `a proof that has expired is a failure, and never a conflict`() throws {
        var tracker = WitnessTracker(name: "w")
        tracker.take(.signed("line", try Self.body(10)), now: Self.at(1))
        tracker.noteExpired(now: Self.at(2))
        #expect(tracker.oldSize == 0 && tracker.status.error == nil)
        tracker.take(.hasSize(10), now: Self.at(2))
        tracker.noteExpired(now: Self.at(2))
        #expect(tracker.status.conflictSize == nil && tracker.oldSize == 0)
        #expect(tracker.status.error?.contains("have expired") == true)
    }

    @Test func `a cosignature is reported until the log has its anchor`() throws {
        var tracker = WitnessTracker(name: "w")
        tracker.take(.signed("line", try Self.body(10)), now: Self.at(1))
        var sizes: [UInt64?] = [tracker.beginAnchor(), tracker.beginAnchor()]
        for kept: UInt64? in [nil, 10] {
            tracker.endAnchor(size: kept)
            sizes.append(tracker.beginAnchor())
        }
        #expect(sizes == [10, nil, 10, nil])
    }

    @Test func `a size that nodes would refuse is never sent to them`() {
        var tracker = WitnessTracker(name: "w")
        tracker.take(.hasSize(.max), now: Self.at(1))
        #expect(tracker.status.conflictSize == .max && tracker.oldSize == 0)
    }

    @Test func `a witness that always names another size is asked after a minute at most`() {
        var tracker = WitnessTracker(name: "w")
        for size in 1...(9 * UInt64(70)) { tracker.take(.hasSize(size), now: Self.at(1)) }
        #expect(tracker.status.failures == 70 && tracker.status.conflictSize == nil)
        let asks = [60, 61].map { tracker.begin(logSize: 1_000, now: Self.at($0)) }
        #expect(asks == [false, true])
    }

    @Test func `a proof waits only for witnesses that work and can still sign it`() throws {
        var shared = Cosignatures()
        shared.witnesses = [WitnessStatus(name: "a"), WitnessStatus(name: "b", failures: 1)]
        let proof = Array("index 1\nCCCC\n\n".utf8) + Self.note(5)
        #expect(shared.progress(of: proof) == .pending)
        shared.add("line", ofWitness: 0, to: try Self.body(5))
        shared.witnesses[0].signedSize = 5
        #expect(shared.progress(of: proof) == .complete)
        #expect(shared.added(to: proof) == proof + Array("line\n".utf8))
        #expect(shared.progress(of: Self.note(4)) == .superseded)
        #expect(shared.added(to: Self.note(4)) == Self.note(4))
    }
}
