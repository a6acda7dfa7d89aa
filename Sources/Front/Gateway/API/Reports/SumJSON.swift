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

    /// Without a group it is an empty sum. `isBasic`: only what the form `sums` has.
    static func append(
        _ group: Int?, of table: SumTable, isBasic: Bool, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        let sum: RunSum = group.map { table[$0] } ?? RunSum()
        object.member("count", UInt64(sum.count), to: &output)
        object.member("running", UInt64(sum.running), to: &output)
        object.name("seconds", to: &output)
        appendSeconds(sum.microseconds, to: &output)
        if sum.finished > 0 {
            object.name("longest_seconds", to: &output)
            appendSeconds(UInt128(sum.longest), to: &output)
            object.member("longest_sequence", sum.longestAt.value, to: &output)
        }
        guard !isBasic else { return }
        object.member("failed", UInt64(sum.failed), to: &output)
        for (name, percent) in [("median_seconds", 50), ("p95_seconds", 95)] {
            guard let group, let duration = table.percentile(percent, of: group) else { continue }
            object.name(name, to: &output)
            // Whole milliseconds would add too much to the error of a short duration.
            let isFine: Bool = duration < 1_000_000 && duration % 1_000 != 0
            appendSeconds(UInt128(duration), decimals: isFine ? 6 : 3, to: &output)
        }
        guard let starts = sum.starts else { return }
        object.member("first_start_time", RFC3339.text(starts.lowerBound), to: &output)
        object.member("last_start_time", RFC3339.text(starts.upperBound), to: &output)
    }

    /// Further decimal places are cut off.
    private static func appendSeconds(
        _ microseconds: UInt128, decimals: Int = 3, to output: inout [UInt8]
    ) {
        let (seconds, fraction): (UInt128, UInt128) = microseconds.quotientAndRemainder(
            dividingBy: 1_000_000)
        if let small = UInt64(exactly: seconds) {
            JSONWriter.append(small, to: &output)
        } else {
            output += Array(String(seconds).utf8)
        }
        output.append(UInt8(ascii: "."))
        var rest = Int(fraction)
        for _ in 0..<decimals {
            output.append(UInt8(ascii: "0") + UInt8(rest / 100_000))
            rest = rest % 100_000 * 10
        }
    }
}
