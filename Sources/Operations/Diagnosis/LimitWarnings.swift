/// Warnings derived from the member `limits` of `GET /v1/cluster`.
package struct LimitWarnings {
    /// From this share of a limit on there is a warning.
    private static let warningPercent: Double = 80

    private(set) var warnings: [String] = []
    /// The limits whose use is not known, and why.
    package private(set) var unseen: [String] = []
    /// Whether `daybook token create` would be refused.
    package private(set) var isAtTokenLimit: Bool = false

    package init(_ status: ClusterView) {
        guard !status.limits.isEmpty else {
            unseen = ["limits (a gateway reports them only to administrators of the cluster)"]
            return
        }
        for row in status.limits { examine(row) }
    }

    private mutating func examine(_ row: LimitView) {
        let (noun, limit) = (row.name.split(separator: "_").joined(separator: " "), row.limit)
        guard let used = row.used
        else { return unseen.append("the number of \(noun) (the leader does not report it)") }
        guard Double(used) * 100 >= Double(limit) * Self.warningPercent else { return }
        if used >= limit, noun.hasSuffix("tokens") { isAtTokenLimit = true }
        let state: String = used >= limit ? "has reached" : "is close to"
        warnings.append(
            "With \(used) \(noun), the cluster \(state) the limit of \(limit): "
                + "\(row.remedy).")
    }
}
