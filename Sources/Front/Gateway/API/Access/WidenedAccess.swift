import JSON
import Ledger
import Records

/// The access that a change of roles or a new application grants, for the response and the audit
/// record.
package struct WidenedAccess: Sendable {
    static let gainsMember: Schema.Member = .optional(
        "gains",
        .array(
            .object([
                .required("role", .text()), .required("users", .integer()),
                .required("permissions", .array(.text())), .required("reach", .reach),
            ])))
    static let inheritsMember: Schema.Member = .optional(
        "inherits", .array(.words(Inheritance.allCases.map(\.rawValue))))

    /// The data that a new application gets from a deleted one with the same slug.
    enum Inheritance: String, CaseIterable {
        case events
        case administrativeEvents = "administrative_events"
        case revokedTokens = "revoked_tokens"
    }

    var gains: [AccessGain] = []
    var inherits: [Inheritance] = []

    /// Adds the members that are not empty.
    func append(in object: inout JSONObjectWriter, to output: inout [UInt8]) {
        if !gains.isEmpty {
            object.name("gains", to: &output)
            var array = JSONArrayWriter(to: &output)
            for gain in gains {
                array.element(to: &output)
                var row = JSONObjectWriter(to: &output)
                row.member("role", gain.role.slug, to: &output)
                row.member("users", UInt64(gain.users), to: &output)
                row.member("permissions", gain.role.permissions, to: &output)
                row.member("reach", gain.role.reach.slug, to: &output)
                row.close(to: &output)
            }
            array.close(to: &output)
        }
        if !inherits.isEmpty { object.member("inherits", inherits.map(\.rawValue), to: &output) }
    }

    /// The JSON object `details` with the same members.
    func added(to details: [UInt8]) -> [UInt8] {
        var own: [UInt8] = []
        var object = JSONObjectWriter(to: &own)
        append(in: &object, to: &own)
        object.close(to: &own)
        if own == AuditRecord.noDetails { return details }
        if details == AuditRecord.noDetails { return own }
        return Array(details.dropLast()) + [UInt8(ascii: ",")] + own.dropFirst()
    }
}
