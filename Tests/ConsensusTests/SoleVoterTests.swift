import Records
import Testing

@testable import Consensus

/// A disk that was set back passes again through the time in which its node was the only voter.
struct SoleVoterTests {
    let me = NodeID(1)
    let leader = NodeID(3)
    let later = Instant(nanoseconds: 60_000_000_000)

    func position(_ term: UInt64, _ index: UInt64) -> LogPosition {
        LogPosition(term: Term(term), index: LogIndex(index))
    }

    func start(voters: [UInt32], at base: LogPosition, vote: DurableVote) -> Consensus {
        Consensus(
            id: me, voters: voters.map { NodeID($0) }, settings: ConsensusSettings(), vote: vote,
            log: LogOutline(base: base), commitIndex: base.index, seed: 1, now: .zero)
    }

    func follower(voters: [UInt32]) -> Consensus {
        start(voters: voters, at: position(2, 10), vote: DurableVote(term: Term(2), votedFor: nil))
    }

    func deliver(_ message: Message, to core: inout Consensus) throws {
        var outcome = Outcome()
        try core.receive(message, from: leader, now: .zero, into: &outcome)
        if let vote = outcome.voteToStore { core.voteDurable(vote, now: .zero, into: &outcome) }
    }

    func append(in term: UInt64, _ entry: EntryDescriptor, after previous: LogPosition) -> Message {
        .appendRequest(
            AppendRequest(
                term: Term(term), previous: previous, entries: [entry], commit: previous.index,
                readContext: 0))
    }

    func stands(_ core: Consensus) -> Bool {
        var (core, outcome) = (core, Outcome())
        core.tick(now: later, into: &outcome)
        return core.role != .follower
    }

    var removal: EntryDescriptor {
        EntryDescriptor(
            position: position(2, 11), byteCount: 100, configuration: Configuration(voters: [me]))
    }

    @Test func `an archive that names it the only voter does not let it lead`() throws {
        var core = follower(voters: [1, 3, 4])
        try deliver(.installHint(term: Term(5), base: position(3, 20)), to: &core)
        #expect(!stands(start(voters: [1], at: position(3, 20), vote: core.durableVote)))
        #expect(stands(start(voters: [1, 3, 4], at: position(3, 20), vote: core.durableVote)))
    }

    @Test func `nor does an old entry, until one of the leader's term follows`() throws {
        var core = follower(voters: [1, 3])
        try deliver(append(in: 5, removal, after: position(2, 10)), to: &core)
        #expect(!stands(core))
        #expect(!stands(start(voters: [1], at: position(2, 11), vote: core.durableVote)))
        let first = EntryDescriptor(position: position(5, 12), byteCount: 56)
        try deliver(append(in: 5, first, after: position(2, 11)), to: &core)
        #expect(stands(core))
    }

    @Test func `a later term does not end the wait`() throws {
        var core = follower(voters: [1, 3])
        try deliver(append(in: 5, removal, after: position(2, 10)), to: &core)
        try deliver(.voteRequest(term: Term(6), last: position(5, 30), byOrder: true), to: &core)
        #expect(core.term == Term(6))
        #expect(!stands(core))
    }

    @Test func `a leader that removes itself leaves a voter that leads`() throws {
        var core = follower(voters: [1, 3])
        try deliver(append(in: 2, removal, after: position(2, 10)), to: &core)
        #expect(stands(core))
    }
}
