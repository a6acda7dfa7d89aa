package import JSON
package import PeerWire
package import Records

// The member `may_lack` and the header `Daybook-May-Lack`, which all reads share.

extension MissingEvents {
    private static let reasons: [(reason: MissingEvents, name: String, warning: String)] = [
        (.compacted, "compacted", "results may be missing: a compaction has removed revisions"),
        (
            .expired, "expired",
            "results may be missing: events have expired or been dropped as damaged"
        ),
        (.erased, "erased", "results may be missing: events were erased after that moment"),
        (.damaged, "damaged", "damaged events were skipped: run `daybook doctor`"),
    ]

    package static let allNames: [String] = reasons.map(\.name)

    /// Ignores unknown names.
    package init(names: [String]) {
        self = Self.reasons.filter { names.contains($0.name) }.reduce([]) { $0.union($1.reason) }
    }

    package init(header: String) {
        self.init(names: header.split { $0 == "," || $0 == " " }.map(String.init))
    }

    /// The reasons that a slice gives to a read with `filter`. `asOf` is as in `MissingCheck`.
    package init(_ slice: Slice, _ filter: EventFilter, asOf: Sequence?) {
        self = slice.head.missing
        if slice.isGap { insert(.damaged) }
        if let horizon = slice.head.horizon,
            MissingCheck(asOf: asOf).isTouched(through: horizon.recordedThrough, filter)
        {
            insert(.expired)
        }
    }

    /// The check for the next slice of a read that has these reasons so far.
    package func nextCheck(asOf: Sequence?) -> MissingCheck {
        MissingCheck(asOf: asOf, seeksCompacted: !contains(.compacted))
    }

    package var names: [String] { Self.reasons.filter { contains($0.reason) }.map(\.name) }

    /// One sentence for each reason.
    package var warnings: [String] { Self.reasons.filter { contains($0.reason) }.map(\.warning) }

    package var headers: [(StaticString, String)] {
        let name: StaticString = "Daybook-May-Lack"
        return isEmpty ? [] : [(name, names.joined(separator: ", "))]
    }

    /// The member, unless there is no reason.
    package var json: JSONObject { ["may_lack": isEmpty ? nil : names] }
}
