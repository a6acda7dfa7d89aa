import JSON
import PeerWire
import Records

/// The members that the total, the values and the buckets of a count have in common.
enum SumJSON {
    /// Every sum has `count`, and all but some buckets have `running` and `seconds`.
    static func members(isBucket: Bool) -> [Schema.Member] {
        let basic: [Schema.Member] =
            isBucket
            ? [.optional("running", .integer()), .optional("seconds", .number)]
            : [.required("running", .integer()), .required("seconds", .number)]
        return [.required("count", .integer())] + basic + [
            .optional("longest_seconds", .number), .optional("longest_sequence", .integer()),
            .optional("failed", .integer()), .optional("median_seconds", .number),
            .optional("p95_seconds", .number), .optional("first_start_time", .time),
            .optional("last_start_time", .time),
        ]
    }

    /// Without a group it is an empty sum.
    static func json(_ group: Int?, of table: SumTable) -> JSONObject {
        let sum: RunSum = group.map { table[$0] } ?? RunSum()
        func percentile(_ percent: Int) -> RawJSON? {
            guard let group, let duration = table.percentile(percent, of: group) else { return nil }
            // Whole milliseconds would add too much to the error of a short duration.
            let isFine: Bool = duration < 1_000_000 && duration % 1_000 != 0
            return seconds(UInt128(duration), decimals: isFine ? 6 : 3)
        }
        let hasFinished = sum.finished > 0
        return [
            "count": sum.count, "running": sum.running, "seconds": seconds(sum.microseconds),
            "longest_seconds": hasFinished ? seconds(UInt128(sum.longest)) : nil,
            "longest_sequence": hasFinished ? sum.longestAt.value : nil,
            "failed": sum.failed, "median_seconds": percentile(50), "p95_seconds": percentile(95),
            "first_start_time": sum.starts?.lowerBound, "last_start_time": sum.starts?.upperBound,
        ]
    }

    /// Further decimal places are cut off.
    private static func seconds(_ microseconds: UInt128, decimals: Int = 3) -> RawJSON {
        let (whole, fraction) = microseconds.quotientAndRemainder(dividingBy: 1_000_000)
        let digits = String(1_000_000 + Int(fraction)).dropFirst().prefix(decimals)
        return RawJSON("\(whole).\(digits)")
    }
}
