import CommandLine
import Diagnosis

/// The summary of cluster-wide access in `daybook status` and `daybook upgrade finish`.
enum AccessLines {
    /// One line for each kind of which there are some; none where the answer tells nobody.
    static func text(_ status: ClusterView) -> String {
        guard let access = status.access else { return "" }
        let kinds = [
            (access.administrators, "administer the cluster"),
            (access.tokensReachingAll, "tokens whose scope is all applications"),
            (access.rolesReachingAll, "roles whose scope is all applications"),
            (access.mayRegister, "without an account type, may still register"),
        ]
        let lines = kinds.compactMap { group, words -> String? in
            let names = group.first
            guard !names.isEmpty else { return nil }
            let others = Int(clamping: group.count) - names.count
            return "\(words): \(names.joined(separator: ", "))"
                + (others > 0 ? " and \(others) more" : "")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    /// The access that finishing the upgrade takes away, from a status before it.
    static func withdrawals(_ status: ClusterView, isDone: Bool) -> String {
        var lines: [String] = []
        if let tokens = status.access?.tokensEndingAtUpgrade {
            lines.append(
                "Finishing \(isDone ? "has ended" : "ends") these administrator's tokens, whose "
                    + "makers have lost that right:")
            lines += tokens.first.map { "- " + $0 }
        }
        if let roles = status.access?.rolesNarrowingAtUpgrade {
            lines.append(
                "Finishing \(isDone ? "has limited" : "limits") these roles to reading the user's "
                    + "own events: \(roles.first.joined(separator: ", ")).")
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }
}
