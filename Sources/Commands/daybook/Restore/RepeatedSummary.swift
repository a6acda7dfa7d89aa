import Bytes
import CommandLine
import Records
import Restoration
import StoreCommands

extension LaterRemovals {
    /// Further names of one kind are only counted, except those of users who need a password.
    private static let shownNames: Int = 100

    /// One sentence for each kind of change that the restore has repeated.
    var summary: [String] {
        var lines: [String] = []
        if let first = erasures.standing.first, let last = erasures.standing.last {
            let days = Set([first, last].map { RFC3339.text($0.erasedAt).prefix(10) }).sorted()
            let canUndo = erasures.standing.contains { $0.id != nil }
            lines.append(
                "\(Counted.text(erasures.standing.count, "erasure")) of \(days.joined(separator: " to ")). "
                    + (canUndo
                        ? "If one was a mistake, restore again with --without-erasures."
                        : "The backup has none of the events, and nobody can post them again."))
        }
        for kind in RepeatedChange.Kind.allCases {
            let names = Set(changes.filter { $0.kind == kind }.map(\.name)).sorted()
            guard !names.isEmpty else { continue }
            let shown = kind == .password ? names[...] : names.prefix(Self.shownNames)
            let rest = names.count > shown.count ? " and \(names.count - shown.count) more" : ""
            lines.append(
                "\(kind.text.title): \(shown.joined(separator: ", "))\(rest).\(kind.text.advice)")
        }
        return lines + stops.map { "A receiver was dropped, so \($0.text)." }
    }
}

extension RepeatedChange.Kind {
    fileprivate var text: (title: String, advice: String) {
        switch self {
        case .hold: ("Legal holds", "")
        case .token: ("Revoked tokens", "")
        case .session: ("Ended sessions of", "")
        case .deletedUser: ("Deleted users", "")
        case .narrowedUser: ("Users with less access", " Later grants are not repeated.")
        case .password:
            (
                "Users whose password or account for single sign-on was changed",
                " Neither the old nor the new one works. Give each a password with `daybook user "
                    + "update ADDRESS --password-file FILE`."
            )
        case .role: ("Narrowed or deleted roles", " Later grants are not repeated.")
        case .route: ("Withdrawn routes and services", "")
        case .provider:
            ("Single sign-on was narrowed or removed", " Check it with `daybook sso show`.")
        }
    }
}
