import BugZoo
import Ledger
import PeerWire
import Records
import SegmentLog

/// Whom a node with a damaged end asks, and which of their logs has everything that was committed with
/// this node's help: all that it may have to give back. Two have:
///
/// - that of a leader of this node's term or a later one
/// - of voters without whom this node, and all others together, are no majority, and who promised later terms
///   than this node has, the one that would win an election among them
///
/// The first has everything committed in earlier terms, and whatever this node acknowledged to it. An
/// earlier leader can commit nothing else, because every majority shares a voter with the one that
/// elected the later leader.
///
/// The second has it all because each commit needed one of the voters asked, which acknowledged the entry
/// before its promise. This way is for clusters of which half is left. The node obtains the promises with a vote
/// request that nobody can grant. If it and an absent voter may have committed an entry together, it
/// waits for that voter.
///
/// The damaged part may have changed the voters, so a persist record names them (`VoterChanges`).
/// Rejected:
/// - Asking peers for the members: only this node may know that it had become the sole voter.
/// - Starting with a shortened log and no vote: meanwhile, copies that were counted would be missing.
struct RepairPeers {
    /// How long one peer has for an answer before another is asked too, at least. A later answer
    /// counts as well.
    static let answerNanoseconds: UInt64 = 400_000_000
    /// That time grows with slow answers, up to this.
    static let longestAnswerNanoseconds: UInt64 = 10_000_000_000
    /// Unanswered questions that are remembered of one peer; the answer to an older one is ignored.
    static let openLimit = 64
    /// How long a peer that was no help is left alone.
    static let pauseNanoseconds: UInt64 = 250_000_000

    /// What a peer said about the entry that is wanted.
    struct Answer {
        let disk: Identifier
        let standing: LogStanding
        /// nil: it is not in that log.
        let entry: Entry?
    }

    private struct Asked {
        let peer: NodeID
        /// Of the question in flight.
        var id: UInt64?
        /// In flight: no longer than. Else: not asked before.
        var time = Instant.zero
        /// Questions about the wanted entry that have no answer yet, oldest first.
        var open: [(id: UInt64, sentAt: Instant)] = []
        var hasAnswered = false
        /// nil as well where it could not tell.
        var answer: Answer?
    }

    private let own: NodeID
    /// The last in which this node acknowledged anything.
    private let term: Term
    /// Where this node's log ends.
    private let last: LogPosition
    /// Who may have counted for what is damaged: the two newest changes, or the one that there was. nil
    /// when it is not known.
    private let changes: [VoterChange]?
    /// The one that was a help last in front.
    private var asked: [Asked]
    /// Twice what the last answer took, within the limits.
    private var timeoutNanoseconds = Self.answerNanoseconds

    /// `members`: the newest that can be read. `changes`: the newest in the log, as in a `FaultyTail`.
    init(
        of own: NodeID, term: Term, last: LogPosition, members: MemberList, changes: [VoterChange]?
    ) {
        self.own = own
        self.term = term
        self.last = last
        let readable = VoterChange(index: members.index, members: members.rows)
        let isBlind = PlantedBug.repairAsksReadableVoters.isPlanted
        self.changes = changes.map {
            Array(([readable] + $0.filter { $0.index > members.index && !isBlind }).suffix(2))
        }
        asked = members.rows.filter { $0.id != own }.map { Asked(peer: $0.id) }
        for change in changes ?? [] { for voter in change.voters { meet(voter.id) } }
    }

    /// A node that may help, whether the log names it or not.
    mutating func meet(_ peer: NodeID) {
        guard peer != own, !asked.contains(where: { $0.peer == peer }) else { return }
        asked.append(Asked(peer: peer))
    }

    // MARK: Asking

    var deadline: Instant {
        if let flying = asked.first(where: { $0.id != nil }) { return flying.time }
        return asked.map(\.time).min() ?? .never
    }

    /// Whom to ask now, with the question `id`; nil while another has time for an answer.
    mutating func next(id: UInt64, now: Instant) -> NodeID? {
        for place in asked.indices where asked[place].id != nil && asked[place].time <= now {
            asked[place].id = nil
            // A long entry may be on its way: each repeated question would queue another copy.
            let repeats = UInt64(min(asked[place].open.count - 1, 3))
            asked[place].time = asked[place].time.advanced(
                byNanoseconds: repeats * Self.answerNanoseconds)
        }
        guard !asked.contains(where: { $0.id != nil }) else { return nil }
        var next: Int?
        for place in asked.indices where asked[place].time <= now {
            if next.map({ asked[place].time < asked[$0].time }) ?? true { next = place }
        }
        guard let next else { return nil }
        asked[next].id = id
        asked[next].time = now.advanced(byNanoseconds: timeoutNanoseconds)
        if asked[next].open.count == Self.openLimit { asked[next].open.removeFirst() }
        asked[next].open.append((id, now))
        return asked[next].peer
    }

    /// An answer of the peer is arriving: it is not asked again meanwhile.
    mutating func receiving(from peer: NodeID, now: Instant) {
        guard let index = asked.firstIndex(where: { $0.peer == peer && !$0.open.isEmpty })
        else { return }
        asked[index].time = max(
            asked[index].time, now.advanced(byNanoseconds: timeoutNanoseconds))
    }

    /// Whether the answer to question `id` counts. Answers to earlier questions then no longer do,
    /// so that an older standing never replaces a newer one.
    mutating func accept(_ id: UInt64, from peer: NodeID, now: Instant) -> Bool {
        guard let index = asked.firstIndex(where: { $0.peer == peer }),
            let question = asked[index].open.firstIndex(where: { $0.id == id })
        else { return false }
        let latency = now.nanoseconds(since: asked[index].open[question].sentAt)
        timeoutNanoseconds = max(
            2 * min(latency, Self.longestAnswerNanoseconds / 2), Self.answerNanoseconds)
        asked[index].open.removeFirst(question + 1)
        return true
    }

    mutating func note(_ answer: Answer?, from peer: NodeID, now: Instant) {
        guard let place = asked.firstIndex(where: { $0.peer == peer }) else { return }
        asked[place].id = nil
        asked[place].hasAnswered = true
        asked[place].answer = answer
        asked[place].time = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        if answer?.entry != nil { asked.insert(asked.remove(at: place), at: 0) }
    }

    /// Another entry is wanted.
    mutating func forgetAnswers() { asked = asked.map { Asked(peer: $0.peer) } }

    var haveAnswered: Bool { asked.allSatisfy(\.hasAnswered) }

    // MARK: Deciding

    /// What a log says that has all that was committed with this node's help; nil while none is known.
    ///
    /// What is given up lies behind the end of that log. Voters from before a change that is in it have
    /// committed nothing there. A change that is in no other log may never have counted: then what the voters
    /// before it committed in front of it is at stake too.
    var whole: Answer? {
        let answers = asked.compactMap { asked in asked.answer.map { (asked.peer, $0) } }
        if let leader = answers.first(where: { $0.1.standing.leads && $0.1.standing.term >= term })
        {
            return leader.1
        }
        let later = answers.filter { $0.1.standing.term > term }
        let found = later.max { $0.1.standing.last < $1.1.standing.last }?.1
        guard let changes, let found else { return nil }
        let newest = changes.lastIndex { isIn(found.standing.last, $0) } ?? 0
        for change in changes[newest...] {
            let others = change.voters.count { voter in
                !later.contains { voter.id == $0.0 && voter.isOn($0.1.disk) }
            }
            // No voters: what founded the cluster cannot be read.
            guard !change.voters.isEmpty, others <= change.voters.count / 2 else { return nil }
        }
        return found
    }

    /// Whether this node's entry of the change is surely in the log that ends at `end`: two logs with entries of
    /// one term are the same up to the last that both have of it.
    private func isIn(_ end: LogPosition, _ change: VoterChange) -> Bool {
        (end.term == last.term || end.term == change.term) && end.index >= change.index
    }
}

extension VoterChange.Voter {
    /// Whether it may be this disk that has the vote.
    fileprivate func isOn(_ disk: Identifier) -> Bool {
        incarnation == .unknown || disk == .unknown || incarnation == disk
    }
}
