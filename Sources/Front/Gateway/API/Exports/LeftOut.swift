import JSON
package import PeerWire
import Records

/// Removed revisions that an export has no row for, although they may have met its conditions.
package struct LeftOut: Equatable, Sendable {
    static let schema: Schema = .object([
        .required("compacted", .integer()), .required("erased", .integer()),
        .optional("expired", .integer()),
    ])

    package var compacted: UInt64
    package var erased: UInt64
    package var expired: UInt64
    /// nil unless events of the export may have expired. It is there even if they cannot be counted.
    package var horizon: ExpiryHorizon?

    package init(
        compacted: UInt64 = 0, erased: UInt64 = 0, expired: UInt64 = 0,
        horizon: ExpiryHorizon? = nil
    ) {
        self.compacted = compacted
        self.erased = erased
        self.expired = expired
        self.horizon = horizon
    }

    package var isEmpty: Bool { compacted == 0 && erased == 0 && expired == 0 }

    /// For people.
    package var warning: String {
        "INCOMPLETE: removed revisions that may belong here have no row: "
            + "\(compacted) compacted, \(erased) erased"
            + (expired > 0 ? ", \(expired) expired" : "")
    }

    /// For people; nil unless events may have expired.
    package var expiryWarning: String? { horizon?.warning }

    /// Takes the horizon from the texts of a response's headers or members, if they are valid.
    package mutating func noteExpiry(before: String, recordedThrough: String) {
        guard let sequence = UInt64(before), let time = RFC3339.timestamp(recordedThrough) else {
            return
        }
        horizon = ExpiryHorizon(before: Sequence(sequence), recordedThrough: time)
    }

    func append(to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.member("compacted", compacted, to: &output)
        object.member("erased", erased, to: &output)
        if expired > 0 { object.member("expired", expired, to: &output) }
        object.close(to: &output)
    }
}
