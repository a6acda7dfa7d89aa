package import JSON

/// What the member `limits` of `GET /v1/cluster` means.
package struct LimitWarnings {
    /// From this share of a limit on there is a warning.
    private static let warningPercent: Double = 80

    private(set) var warnings: [String] = []
    /// The limits whose use is not known, and why.
    package private(set) var unseen: [String] = []
    /// Whether `daybook token create` would be refused; nil if the gateway does not say.
    package private(set) var isAtTokenLimit: Bool?

    package init(_ status: JSONAnswer) {
        let rows: [Int] = status.elements("limits", status.document.root)
        guard !rows.isEmpty else {
            unseen = [
                "limits (a gateway reports them from release 0.3.0 on, and only to administrators "
                    + "of the cluster)"
            ]
            return
        }
        isAtTokenLimit = false
        for row in rows { examine(row, of: status) }
    }

    private mutating func examine(_ row: Int, of status: JSONAnswer) {
        let noun: String = status.text("name", row).split(separator: "_").joined(separator: " ")
        guard let used = UInt64(status.text("used", row)),
            let limit = UInt64(status.text("limit", row))
        else { return unseen.append("the number of \(noun) (the leader does not report it)") }
        guard Double(used) * 100 >= Double(limit) * Self.warningPercent else { return }
        if used >= limit, noun.hasSuffix("tokens") { isAtTokenLimit = true }
        let state: String = used >= limit ? "has reached" : "is close to"
        warnings.append(
            "With \(used) \(noun), the cluster \(state) the limit of \(limit): "
                + "\(status.text("remedy", row)).")
    }
}
