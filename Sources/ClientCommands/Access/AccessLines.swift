import JSON

/// What `daybook status` and `daybook upgrade finish` tell administrators of the cluster of who reaches it.
enum AccessLines {
    private static let kinds: [(member: StaticString, words: String)] = [
        ("administrators", "administer the cluster"),
        ("tokens_reaching_all", "tokens that reach all applications"),
        ("roles_reaching_all", "roles that reach all applications"),
        ("may_register", "without a record, may still register"),
    ]

    /// One line for each kind of which there are some; none where the answer tells nobody.
    static func text(_ answer: JSONAnswer) -> String {
        guard let access = answer.member("access", answer.document.root) else { return "" }
        let lines = kinds.compactMap { member, words -> String? in
            guard let group = answer.member(member, access) else { return nil }
            let names = answer.texts("first", group)
            guard !names.isEmpty else { return nil }
            let others = max(Int(answer.text("count", group)) ?? 0, 0) - names.count
            return "\(words): \(names.joined(separator: ", "))"
                + (others > 0 ? " and \(others) more" : "")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
