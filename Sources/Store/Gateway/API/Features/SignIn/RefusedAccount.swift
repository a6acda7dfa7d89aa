import JSON

/// The provider's account with which a sign-in was refused, so that its owner can choose another.
struct RefusedAccount: Equatable, Sendable {
    static let schema: Schema = .named(
        "RefusedAccount",
        .object([
            .required("email", .text()), .optional("link_code", .text()),
        ]))

    let email: String
    /// A `LinkCode`, if the user with this address has a password.
    var linkCode: String?

    var json: JSONObject { ["email": email, "link_code": linkCode] }
}
