import Bytes
package import JSON

/// The lines of `sso set` and `sso show` about links that wait for a new account.
package enum CarriedLinkLines {
    /// Empty if no link waits.
    package static func text(_ answer: JSONAnswer) -> String {
        guard let links = answer.member("links", answer.document.root) else { return "" }
        let (carried, others) = (list("carried", answer, links), list("not_carried", answer, links))
        let single =
            "to link one user: daybook user update EMAIL --sso-subject SUB (their refused sign-in shows SUB)\n"
        guard let until = answer.optionalText("until", links) else {
            return "linked to another issuer, so their sign-in is refused:\n" + others
                + "to carry their links over: daybook sso set --carry-links\n" + single
        }
        var text = ""
        if !carried.isEmpty {
            text +=
                "until \(Printable.text(until)), a new account takes over the user with its address, "
            text += "if the provider has verified that or the subject is the same:\n" + carried
            text +=
                "if an address now belongs to somebody else: daybook user update EMAIL --access none\n"
        }
        if !others.isEmpty {
            text +=
                "not carried over (administrator, long absent, or address not confirmed):\n"
                + others
        }
        return text + single
    }

    /// The doctor's warning about links that no sign-in carries over; nil if there are none.
    package static func warning(_ answer: JSONAnswer) -> String? {
        guard let links = answer.member("links", answer.document.root),
            let users = answer.member("not_carried", links),
            let count = Int(answer.text("count", users)), count > 0
        else { return nil }
        let cause =
            answer.member("until", links) == nil
            ? "since the issuer changed" : "with a new account at the provider"
        return "\(Counted.text(count, "user")) cannot sign in \(cause), until linked again. "
            + "`daybook sso show` names them, and says how."
    }

    /// The advice after a change of the client id alone; otherwise empty.
    package static func newClient(from old: JSONAnswer, to new: JSONAnswer) -> String {
        func isSame(_ name: StaticString) -> Bool {
            old.optionalText(name, old.document.root) == new.optionalText(name, new.document.root)
        }
        guard isSame("issuer"), !isSame("client_id"), new.member("links", new.document.root) == nil
        else { return "" }
        return "if `daybook sso test` now refuses a linked user: daybook sso set --carry-links\n"
    }

    private static func list(_ name: StaticString, _ answer: JSONAnswer, _ links: Int) -> String {
        guard let users = answer.member(name, links) else { return "" }
        let lines = answer.texts("first", users).map { "  \(Printable.text($0))\n" }
        let count = Int(answer.text("count", users)) ?? 0
        return lines.joined() + (count > lines.count ? "  and \(count - lines.count) more\n" : "")
    }
}
