import PeerWire
import Records
import Times

/// Which buckets the response of a count lists, and the limits on their number.
enum BucketList {
    /// The keys in the order of time.
    static func keys(of aggregate: Aggregate, _ request: CountRequest) throws(Refusal)
        -> [TimeBuckets.Key]
    {
        try validateSize(of: aggregate, request)
        var keys: Set<TimeBuckets.Key> = Set(aggregate.buckets.keys)
        if let buckets = request.grouping.buckets, let span = emptySpan(aggregate, request) {
            var key: TimeBuckets.Key = span.lowerBound
            while key <= span.upperBound {
                if buckets.range(of: key) != nil { keys.insert(key) }
                guard keys.count <= GatewayLimits.countBuckets else { throw tooManyBuckets }
                key = buckets.key(after: key)
            }
        }
        return keys.sorted()
    }

    /// Refuses as soon as it is certain that there will be too many buckets or cells.
    static func validateSize(of aggregate: Aggregate, _ request: CountRequest) throws(Refusal) {
        guard let unit = request.grouping.buckets?.unit, request.limitsBuckets else { return }
        // A lower bound, but for the few dates that zones have skipped.
        let spanned: Int =
            emptySpan(aggregate, request).map { ($0.upperBound - $0.lowerBound) / unit.seconds - 2 }
            ?? 0
        guard max(aggregate.buckets.count, spanned) <= GatewayLimits.countBuckets else {
            throw tooManyBuckets
        }
        guard aggregate.cellCount <= GatewayLimits.countCells else {
            throw refusal(
                "value_buckets: all values have more than \(GatewayLimits.countCells) buckets "
                    + "together; use a larger unit, fewer attributes in by, or more filters")
        }
        guard request.grouping.hasCells, request.hasEmptyBuckets else { return }
        let listed: Int = aggregate.values.reduce(0) { $0 + min($1.count, request.size) }
        try validate(listedCells: listed * max(aggregate.buckets.count, spanned))
    }

    /// `count`: the buckets of all listed values.
    static func validate(listedCells count: Int) throws(Refusal) {
        guard count > GatewayLimits.countBuckets else { return }
        throw refusal(
            "value_buckets: the listed values have more than \(GatewayLimits.countBuckets) buckets "
                + "together; use a larger unit, a smaller page.size, or a shorter period")
    }

    /// The first and the last key between which empty buckets are listed.
    private static func emptySpan(
        _ aggregate: Aggregate, _ request: CountRequest
    ) -> ClosedRange<TimeBuckets.Key>? {
        guard request.hasEmptyBuckets, let buckets = request.grouping.buckets else { return nil }
        if let since = request.since, let until = request.until, since >= until { return nil }
        let first: TimeBuckets.Key? =
            request.since.map { buckets.bucket(at: $0).key } ?? aggregate.bucketKeys?.lowerBound
        let last: TimeBuckets.Key? =
            request.until.map { buckets.bucket(at: $0.advanced(byMicroseconds: -1)).key }
            ?? aggregate.bucketKeys?.upperBound
        guard let first, let last, first <= last else { return nil }
        return first...last
    }

    private static var tooManyBuckets: Refusal {
        refusal(
            "more than \(GatewayLimits.countBuckets) buckets; use a larger unit, or a shorter "
                + "period with the filters since and until_time")
    }

    private static func refusal(_ detail: String) -> Refusal {
        Refusal.judging([ParameterFault(ParameterName.every.text, .notAllowed, detail)])
    }
}
