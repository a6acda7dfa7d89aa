import JSON

/// Says who gains what by a new application, or by a new or changed role.
enum WideningLines {
    static let ofRecords: String =
        "note: a user's account type (client, employee or liaison) gives the role of that name in the built-in applications, "
        + "and in others that admit account types. To limit a user to one application: daybook user update EMAIL --access LEVEL --application SLUG"

    static let ofIdleRecords: String =
        "note: this user has assigned roles only, so an account type lets them log in and gives no role. "
        + "Use --access to change what they may do, or --assigned-roles-only=false to let account types give roles"

    /// `data` is the application or role in the response.
    static func lines(_ answer: JSONAnswer, _ data: Int) -> [String] {
        var lines = answer.elements("gains", data).map { gain in
            let count = answer.text("users", gain)
            let reach =
                answer.text("reach", gain) == "all" ? "all applications" : "this application"
            return (count == "1" ? "1 user gains" : "\(count) users gain")
                + " by the role \(answer.text("role", gain)), for \(reach): "
                + answer.texts("permissions", gain).joined(separator: ", ")
        }
        let inherited = answer.texts("inherits", data).map {
            $0.split(separator: "_").joined(separator: " ")
        }
        if !inherited.isEmpty {
            lines.append(
                "it inherits from a deleted application of this name: "
                    + inherited.joined(separator: ", "))
        }
        return lines
    }
}
