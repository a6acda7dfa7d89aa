import Records

/// Which unique_ids the case holds keep, worked out from the committed rows.
struct CaseHoldModel {
    /// The holds' scopes by name. Only their union is used, so order does not matter.
    var scopes: [[UInt8]: HoldScope] = [:]

    /// Those with a covered revision. From `cut` on, a first revision has no earlier ones to keep.
    func heldIDs(
        in rows: [LogAudit.Row], cut: Sequence = Sequence(.max), _ retention: RetentionModel
    ) -> Set<[UInt8]> {
        guard !scopes.isEmpty else { return [] }
        var held: Set<[UInt8]> = []
        for (sequence, row) in rows.enumerated()
        where !row.isAdministration && (UInt64(sequence) < cut.value || row.revision != Revision(1))
        {
            let remains: LogAudit.Remains = retention.remains(of: row, at: sequence)
            guard remains == .whole || remains == .compacted else { continue }
            let isCovered: Bool = scopes.values.contains { scope in
                Self.includes(scope, row.recordedAt)
                    && (scope.scriptName.map { remains == .whole && $0 == row.scriptName } ?? true)
                    && (scope.application.map {
                        !retention.anonymous.contains(sequence) && Self.concerns($0, row)
                    } ?? true)
            }
            if isCovered { held.insert(row.uniqueID) }
        }
        return held
    }

    private static func includes(_ scope: HoldScope, _ time: Timestamp) -> Bool {
        if let since = scope.recordedSince, time < since { return false }
        return scope.recordedUntil.map { time < $0 } ?? true
    }

    private static func concerns(_ application: HoldScope.Application, _ row: LogAudit.Row) -> Bool
    {
        row.application == application.slug || UInt32(row.foreignOwner ?? 0) == application.number
    }
}
