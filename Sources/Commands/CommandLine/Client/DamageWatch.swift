import Diagnosis

/// Follows the attempts of one streamed read, so that damaged storage is not reported as an outage.
///
/// Such a read is still repeated: another node may repair the damage meanwhile.
package struct DamageWatch {
    /// Responses in a row that break off without progress before damage is suspected. One or two
    /// do so when a gateway restarts.
    private static let suspiciousBreaks: Int = 3

    /// The refusal of the last attempt, if it named damage.
    private var damage: ServiceRefusal?
    private var breakCount: Int = 0
    private var warnings: Warnings = .init()

    package init() {}

    package mutating func noteProgress() { (damage, breakCount) = (nil, 0) }

    /// An attempt got a refusal, or with nil no response at all.
    package mutating func noteFailure(_ refusal: ServiceRefusal?) {
        noteProgress()
        guard let refusal, refusal.isDamage else { return }
        damage = refusal
        warnings.printOnce(
            "\(refusal.message). Retrying, in case it is repaired: `daybook doctor` says how")
    }

    /// A response that had begun broke off. That is all a gateway can do about damage at that point.
    package mutating func noteBreak() {
        damage = nil
        breakCount += 1
        guard breakCount == Self.suspiciousBreaks else { return }
        warnings.printOnce(
            "the response keeps breaking off at the same place. Stored events may be damaged: "
                + "run `daybook doctor`")
    }

    /// Why the read is given up; nil if damage is not known to be involved.
    package func failure(asking client: HTTPClient) -> CommandFailure? {
        if let damage { return damage.failure }
        guard breakCount > 0, let status = try? ClusterView(asking: client),
            let leader = status.node(status.leader), !leader.damage.isEmpty
        else { return nil }
        return CommandFailure(
            damage:
                "the response broke off, and node \(leader.id) has damaged entries \(leader.damage)"
        )
    }
}

extension CommandFailure {
    /// A read has met damaged storage.
    package init(damage: String) {
        self.init(
            .refused,
            Printable.text(damage) + ". These events cannot be read until their file is repaired: "
                + "run `daybook doctor`")
    }
}
