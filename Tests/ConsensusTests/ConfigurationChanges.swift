import Consensus
import Records

/// The changes that an operator makes in scenarios and random runs.
extension Configuration {
    /// With one more learner.
    func adding(_ id: NodeID) -> Configuration {
        Configuration(voters: voters, learners: learners + [id])
    }

    /// With a learner that votes from now on.
    func promoting(_ id: NodeID) -> Configuration {
        Configuration(voters: voters + [id], learners: learners.filter { $0 != id })
    }

    /// Without a member. Traps when it is the last voter.
    func removing(_ id: NodeID) -> Configuration {
        Configuration(
            voters: voters.filter { $0 != id }, learners: learners.filter { $0 != id })
    }
}
