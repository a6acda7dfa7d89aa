import ExportFormat
package import JSON
package import PeerWire

/// The members `may_lack` and `expired` of a search or a report, as warnings.
package struct MissingWarning {
    private var reasons: MissingEvents = []
    /// Names the horizon.
    private var expiry: String?

    package init() {}

    package init(_ response: JSONAnswer, _ object: Int) {
        var leftOut = LeftOut()
        leftOut.noteMissing(response, object)
        (reasons, expiry) = (leftOut.missing, leftOut.expiryWarning)
    }

    /// Adds the warnings of a later page.
    package mutating func add(_ later: MissingWarning) {
        reasons.formUnion(later.reasons)
        expiry = later.expiry ?? expiry
    }

    /// Prints on standard error.
    package func print(except omitted: MissingEvents = []) {
        if let expiry, !omitted.contains(.expired) { Warnings.print("warning: \(expiry)") }
        for warning in reasons.subtracting([omitted, .expired]).warnings {
            Warnings.print("warning: \(warning)")
        }
    }
}
