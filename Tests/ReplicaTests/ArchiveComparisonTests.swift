import Bytes
import PeerWire
import Records
import Testing

@testable import Replica

/// Node 1 of three compares its archive with those of nodes 2 and 3.
struct ArchiveComparisonTests {
    private let voters = [NodeID(1), NodeID(2), NodeID(3)]

    private func summary(_ digest: UInt8, stubs: UInt64?, through: UInt64 = 5) -> ArchiveSummary {
        var summary = ArchiveSummary(
            lastIndex: LogIndex(9), compactedThrough: LogIndex(through),
            digest: Digest([UInt8](repeating: digest, count: Digest.byteCount)))
        summary.verifiedStubCount = stubs
        return summary
    }

    private func judge(
        _ own: ArchiveSummary, _ peers: [ArchiveSummary], isAltered: Bool = false,
        sharesTree: Bool = true
    ) -> (verdict: ArchiveComparison.Verdict, alarms: Bool) {
        var comparison = ArchiveComparison()
        for (id, peer) in zip(voters.dropFirst(), peers) {
            comparison.note(peer, of: id, now: .zero)
        }
        let verdict = comparison.judge(
            own, of: voters[0], isAltered: isAltered, voters: voters,
            sharesTree: { _ in sharesTree })
        return (verdict, comparison.objection != nil)
    }

    @Test func `archives that are not equally far are not compared`() {
        let ahead = summary(2, stubs: 0, through: 7)
        let found = judge(summary(1, stubs: 3), [ahead, ahead])
        #expect(found.verdict == .agreed && !found.alarms)
    }

    @Test func `only a majority that has verified the same tree outvotes a node`() {
        let (own, good) = (summary(1, stubs: 4), summary(2, stubs: 3))
        #expect(judge(own, [good, good]).verdict == .outvoted)
        #expect(judge(own, [good]).verdict == .disputed)
        #expect(judge(own, [good, summary(2, stubs: nil)]).verdict == .disputed)
        #expect(judge(own, [good, summary(3, stubs: 3)]).verdict == .disputed)
        #expect(judge(own, [good, good], sharesTree: false).verdict == .disputed)
    }

    @Test func `a node that has not checked its events waits, unless one is altered`() {
        let (own, good) = (summary(1, stubs: nil), summary(2, stubs: 3))
        #expect(judge(own, [good, good]).verdict == .disputed)
        #expect(judge(own, [good, good], isAltered: true).verdict == .outvoted)
    }

    @Test func `a majority that hides an event raises the alarm, and outvotes nobody`() {
        let (honest, hiding) = (summary(1, stubs: 3), summary(2, stubs: 4))
        let keeper = judge(honest, [hiding, hiding])
        #expect(keeper.verdict == .disputed && !keeper.alarms)
        let forged = judge(hiding, [hiding, honest])
        #expect(forged.verdict == .disputed && forged.alarms)
    }

    @Test func `an honest node does not blame itself while a majority may yet agree with it`() {
        let (honest, forged) = (summary(1, stubs: 3), summary(2, stubs: 3))
        #expect(!judge(honest, [forged, summary(1, stubs: nil, through: 4)]).alarms)
        #expect(judge(honest, [forged]).alarms)
    }

    @Test func `the alarm of a tie ends when a majority agrees`() {
        let (honest, forged) = (summary(1, stubs: 3), summary(2, stubs: 3))
        var comparison = ArchiveComparison()
        for (peer, found) in zip(voters.dropFirst(), [forged, honest]) {
            comparison.note(found, of: peer, now: .zero)
            _ = comparison.judge(
                honest, of: voters[0], isAltered: false, voters: voters, sharesTree: { _ in true })
            #expect((comparison.objection != nil) == (found == forged))
        }
    }

    @Test func `peers that fell silent do not count`() {
        var comparison = ArchiveComparison()
        comparison.note(summary(2, stubs: 3), of: voters[1], now: .zero)
        #expect(comparison.differs(from: summary(1, stubs: 3)))
        comparison.keep(voters, now: Instant(nanoseconds: ArchiveComparison.expiryNanoseconds + 1))
        #expect(!comparison.differs(from: summary(1, stubs: 3)))
    }
}
