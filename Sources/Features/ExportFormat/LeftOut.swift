package import JSON
package import PeerWire
import Records

/// Removed revisions that an export has no row for, although they may have met its conditions.
package struct LeftOut: Equatable, Sendable {
    package var compacted: UInt64
    package var erased: UInt64
    package var expired: UInt64
    /// nil unless events of the export may have expired. It is there even if they cannot be counted.
    package var horizon: ExpiryHorizon?
    package var missing: MissingEvents

    package init(
        compacted: UInt64 = 0, erased: UInt64 = 0, expired: UInt64 = 0,
        horizon: ExpiryHorizon? = nil, missing: MissingEvents = []
    ) {
        self.compacted = compacted
        self.erased = erased
        self.expired = expired
        self.horizon = horizon
        self.missing = missing
    }

    package var isEmpty: Bool { compacted == 0 && erased == 0 && expired == 0 }

    /// A human-readable warning with the counts of removed revisions.
    package var warning: String {
        "INCOMPLETE: removed revisions that may belong here have no row: "
            + "\(compacted) compacted, \(erased) erased"
            + (expired > 0 ? ", \(expired) expired" : "")
    }

    /// A human-readable warning; nil unless events of the period may have expired.
    package var expiryWarning: String? { missing.contains(.expired) ? horizon?.warning : nil }

    /// Takes the horizon from the texts of a response's headers or members, if they are valid.
    /// Older gateways send no `inPeriod`, and the oldest no `may_lack`.
    package mutating func noteExpiry(before: String, recordedThrough: String, inPeriod: String) {
        guard let sequence = UInt64(before), let time = RFC3339.timestamp(recordedThrough) else {
            return
        }
        horizon = ExpiryHorizon(before: Sequence(sequence), recordedThrough: time)
        if inPeriod != "false" { missing.insert(.expired) }
    }

    /// Reads the members `may_lack` and `expired` of `object`.
    package mutating func noteMissing(_ response: JSONAnswer, _ object: Int) {
        missing = MissingEvents(names: response.texts("may_lack", object))
        guard let expired = response.member("expired", object) else { return }
        noteExpiry(
            before: response.text("before_sequence", expired),
            recordedThrough: response.text("recorded_through", expired),
            inPeriod: response.text("in_period", expired))
    }

    package var json: JSONObject {
        ["compacted": compacted, "erased": erased, "expired": expired > 0 ? expired : nil]
    }
}

extension ExpiryHorizon {
    /// A human-readable warning that older events may be missing.
    package var warning: String {
        "events recorded through \(RFC3339.text(recordedThrough)) (before sequence \(before)) "
            + "may have expired or been dropped as damaged"
    }

    /// The value of the member `expired`. `missing`: the read's reasons.
    package func json(_ missing: MissingEvents = .expired) -> JSONObject {
        [
            "before_sequence": before.value, "recorded_through": recordedThrough,
            "in_period": missing.contains(.expired) ? nil : false,
        ]
    }
}
