package import Records

/// A program whose events keep being refused.
package struct FailingSenderView: StatusObject {
    /// Only without a known token. `others` stands for all beyond a limit.
    package var address: String?
    /// Both are nil for the sessions of an application, and with an address.
    package var token: String?
    package var tokenName: String?
    /// Empty for an administrator's token that names none.
    package var application: String = ""
    /// Requests, not events.
    package var count: UInt64 = 0
    package var firstAt: Timestamp = .init(microseconds: 0)
    package var lastAt: Timestamp = .init(microseconds: 0)
    package var lastReason: String = ""
    /// The end of the finding, unless another post is refused.
    package var reportedUntil: Timestamp = .init(microseconds: 0)

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.optional("address", &address)
        coder.optional("token", &token)
        coder.optional("token_name", &tokenName)
        coder.member("application", &application)
        coder.member("count", &count)
        coder.member("first_at", &firstAt)
        coder.member("last_at", &lastAt)
        coder.member("last_reason", &lastReason)
        coder.member("reported_until", &reportedUntil)
    }

    /// The program as a sentence names it.
    package var title: String {
        if let address {
            return PostSender.address(address) == .otherAddresses ? "further addresses" : address
        }
        guard let token else { return "users of \(application)" }
        let name = tokenName.flatMap { $0.isEmpty ? nil : " (\($0))" } ?? ""
        return "the token \(token)\(name)" + (application.isEmpty ? "" : " of \(application)")
    }
}
