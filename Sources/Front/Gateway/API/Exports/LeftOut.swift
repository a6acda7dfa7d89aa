import JSON
package import PeerWire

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

    func append(to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.member("compacted", compacted, to: &output)
        object.member("erased", erased, to: &output)
        if expired > 0 { object.member("expired", expired, to: &output) }
        object.close(to: &output)
    }
}
