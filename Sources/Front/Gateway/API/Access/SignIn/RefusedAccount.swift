import JSON

/// The provider's account with which a sign-in was refused, so that its owner can choose another.
struct RefusedAccount: Equatable, Sendable {
    static let schema: Schema = .object([
        .required("email", .text()), .optional("link_code", .text()),
    ])

    let email: String
    /// A `LinkCode`, if the user with this address has a password.
    var linkCode: String?

    func append(to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("email", email, to: &output)
        if let linkCode { object.member("link_code", linkCode, to: &output) }
        object.close(to: &output)
    }
}
