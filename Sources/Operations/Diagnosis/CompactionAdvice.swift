package import Records

/// Sentences that explain a disappointing compaction. A client adds up the pages of a preview, and shows
/// those that apply to the sum.
package struct CompactionAdvice: StatusObject {
    package var ifNothingGoes: String = ""
    /// Applies if the data grow.
    package var ifLarger: String = ""
    /// The explanation for programs that report the growth of the whole directory.
    private var ifPreallocated: String =
        "a compaction renews the preallocated space, which new events fill"

    package init() {}

    package init(for policy: CompactionPolicy, _ status: ClusterView) {
        let reason =
            switch policy {
            case .latest: "no event has an outdated revision that may go"
            case .newerThan, .expire: "all revisions were recorded within the period, or are held"
            case .dropDamaged, .erasures: "no damaged entry holds a revision"
            }
        ifNothingGoes =
            policy == .dropDamaged || status.node(status.leader)?.damage.isEmpty != false
            ? "nothing to remove: \(reason)"
            : "nothing to remove from the readable segments; damaged ones may hold more: "
                + "run `daybook doctor`"
        ifLarger =
            policy == .expire
            ? "deleting old events (the policy expire) frees space once enough archived ones are older than the period"
            : "to free space, delete old events (the policy expire:DAYS)"
        if policy != .expire { ifLarger += "; an expired event that is sent again counts as new" }
    }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("if_nothing_goes", &ifNothingGoes)
        coder.member("if_larger", &ifLarger)
        coder.member("if_preallocated", &ifPreallocated)
    }
}
