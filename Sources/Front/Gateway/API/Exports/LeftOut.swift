import JSON

/// Removed revisions that an export has no row for, although they may have met its conditions.
package struct LeftOut: Equatable, Sendable {
    static let schema: Schema = .object([
        .required("compacted", .integer()), .required("erased", .integer()),
    ])

    package var compacted: UInt64
    package var erased: UInt64

    package init(compacted: UInt64 = 0, erased: UInt64 = 0) {
        self.compacted = compacted
        self.erased = erased
    }

    package var isEmpty: Bool { compacted == 0 && erased == 0 }

    /// For people.
    package var warning: String {
        "INCOMPLETE: removed revisions that may belong here have no row: "
            + "\(compacted) compacted, \(erased) erased"
    }

    func append(to output: inout [UInt8]) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.member("compacted", compacted, to: &output)
        object.member("erased", erased, to: &output)
        object.close(to: &output)
    }
}
