import Records

/// The remedy for a person whose address belongs to a user without a password.
enum LinkAdvice {
    static func text(for owner: UserRow, _ person: ProviderPerson) -> String {
        guard owner.link != nil else {
            return "A user has this address already, and no password with which to link the two. "
                + "Ask an administrator to set one."
        }
        let remedy =
            "run `daybook user update \(owner.id) --sso-subject=\(word(person.identity.subject))`"
        return
            "This address belongs to another account. If that was yours, ask an administrator to "
            + "\(remedy). Otherwise an administrator must rename or delete its user first."
    }

    /// The subject as one word of a shell command, or a placeholder if quotes cannot make it safe.
    private static func word(_ subject: String) -> String {
        let isPlain = subject.utf8.allSatisfy {
            (0x20...0x7E).contains($0) && !"'`\\".utf8.contains($0)
        }
        return isPlain ? "'\(subject)'" : "SUB"
    }
}
