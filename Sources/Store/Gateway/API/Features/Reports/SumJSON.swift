import JSON
import PeerWire
import Records
import Times

/// The members that the total, the values and the buckets of a count have in common.
enum SumJSON {
    private static let percentiles: [(name: String, percent: Int)] = [
        ("median_seconds", 50), ("p95_seconds", 95),
    ]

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

    /// The members of a sum, for the total and for a value.
    static func json(_ group: Int, of table: SumTable) -> JSONObject {
        JSONObject { object, output in append(group, of: table, in: &object, to: &output) }
    }

    /// Appends the members of a sum. Without a group it is an empty sum.
    static func append(
        _ group: Int?, of table: SumTable, in object: inout JSONObjectWriter,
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
        object.member("failed", UInt64(sum.failed), to: &output)
        for (name, percent) in percentiles {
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
        let (seconds, fraction) = microseconds.quotientAndRemainder(dividingBy: 1_000_000)
        if let small = UInt64(exactly: seconds) {
            JSONWriter.append(small, to: &output)
        } else {
            output += String(seconds).utf8
        }
        output.append(UInt8(ascii: "."))
        var rest = Int(fraction)
        for _ in 0..<decimals {
            output.append(UInt8(ascii: "0") + UInt8(rest / 100_000))
            rest = rest % 100_000 * 10
        }
    }
}
