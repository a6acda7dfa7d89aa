package import Records

/// The periods that a wrong clock has misdated, as the request in an export's manifest names them.
package enum MisdatedPeriods {
    package static let name: String = "misdated"

    /// Intervals `FROM/UNTIL`, separated by spaces. An unknown end is `..`, as in ISO 8601.
    package static func text(_ errors: [ClockError]) -> String {
        errors.map { error in
            let from: String = error.from == .absent ? ".." : RFC3339.text(error.from)
            return from + "/" + (error.end.map { RFC3339.text($0.time) } ?? "..")
        }.joined(separator: " ")
    }

    /// nil if the text is malformed.
    package static func periods(_ text: String) -> [ClosedRange<Timestamp>]? {
        var periods: [ClosedRange<Timestamp>] = []
        for interval in text.split(separator: " ") {
            let ends: [String] = interval.split(separator: "/").map { String($0) }
            guard ends.count == 2,
                let from = ends[0] == ".." ? Timestamp.absent : RFC3339.timestamp(ends[0]),
                let until = ends[1] == ".."
                    ? Timestamp(microseconds: .max) : RFC3339.timestamp(ends[1]), from <= until
            else { return nil }
            periods.append(from...until)
        }
        return periods
    }
}
