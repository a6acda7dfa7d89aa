/// The current term and the vote given in it, stored as one record (Raft paper figure 2).
package struct DurableVote: Equatable, Sendable {
    package let term: Term
    package let votedFor: NodeID?
    /// The node does not lead as the only voter before its log has an entry of this term. Until then
    /// it is catching up, and the voters that its log names may be those of long ago.
    package let awaitedTerm: Term

    package static let initial = DurableVote(term: .zero, votedFor: nil)

    package init(term: Term, votedFor: NodeID?, awaitedTerm: Term = .zero) {
        self.term = term
        self.votedFor = votedFor
        self.awaitedTerm = awaitedTerm
    }

    /// The record after a change of term or vote.
    package func changed(term: Term, votedFor: NodeID?) -> DurableVote {
        DurableVote(term: term, votedFor: votedFor, awaitedTerm: awaitedTerm)
    }
}
