import Consensus
import Ledger
import PeerWire
import Records
import SegmentLog
import Testing

@testable import Replica

/// Node 1 was the only voter until node 3 became one at entry 104, and its log is damaged behind that.
@Suite struct RepairPeersTests {
    private static let disk = Identifier(high: 3, low: 0)

    /// Whether node 3, whose log ends at `end`, is believed that it has everything that was committed.
    /// `term`: of the change; zero where the record does not name it.
    private func isBelieved(_ end: LogPosition, changedIn term: Term = .zero) throws -> Bool {
        func row(_ id: UInt32) -> Membership.Row {
            Membership.Row(
                id: NodeID(id), role: .voter, incarnation: Identifier(high: UInt64(id), low: 0),
                address: "")
        }
        var members = MemberList()
        members.set(Membership(members: [row(1)]), at: LogIndex(37))
        var peers = RepairPeers(
            of: NodeID(1), term: Term(5), last: LogPosition(term: Term(5), index: LogIndex(108)),
            members: members,
            changes: [
                VoterChange(index: LogIndex(104), term: term, members: [row(1), row(3)])
            ])
        let standing = LogStanding(term: Term(6), leads: false, last: end)
        peers.note(
            .init(disk: Self.disk, standing: standing, entry: nil), from: NodeID(3), now: .zero)
        return peers.whole != nil
    }

    @Test func `a late answer counts, unless a newer one came or another entry is wanted`() {
        var peers = RepairPeers(
            of: NodeID(1), term: Term(1), last: .zero, members: MemberList(), changes: nil)
        peers.meet(NodeID(2))
        func time(_ seconds: UInt64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }
        let asked = (1...4).map { peers.next(id: $0, now: time(3 * $0)) }
        #expect(asked == [NodeID?](repeating: NodeID(2), count: 4))
        let accepted = [2, 1, 3].map { peers.accept($0, from: NodeID(2), now: time(13)) }
        #expect(accepted == [true, false, true])
        peers.forgetAnswers()
        let isAccepted = peers.accept(4, from: NodeID(2), now: time(14))
        #expect(!isAccepted)
    }

    @Test func `of two voters the other one says what was never committed`() throws {
        #expect(try isBelieved(LogPosition(term: Term(5), index: LogIndex(105))))
    }

    @Test func `a log without the change says nothing of what was committed before it`() throws {
        #expect(try !isBelieved(LogPosition(term: Term(5), index: LogIndex(103))))
        // An entry of an earlier term at that place may be another one.
        let earlier = LogPosition(term: Term(4), index: LogIndex(105))
        #expect(try !isBelieved(earlier))
        #expect(try !isBelieved(earlier, changedIn: Term(3)))
    }

    @Test func `a log that ends in the term of the change has it`() throws {
        // Node 1 alone has entries of a later term, which nobody else ever had.
        #expect(
            try isBelieved(LogPosition(term: Term(4), index: LogIndex(105)), changedIn: Term(4)))
    }
}
