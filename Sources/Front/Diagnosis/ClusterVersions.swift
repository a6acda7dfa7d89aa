import Bytes
import JSON

// Releases side by side, and settings that events speak against.

extension ClusterExamination {
    mutating func lookAtReleases() {
        let known = nodes.filter { isReachable($0) && answer.member("protocol", $0) != nil }
        let newest = known.map { number("protocol", $0) }.max() ?? 0
        let older = known.filter { number("protocol", $0) < newest }
        for node in older {
            findings.append(
                Finding(
                    .releaseOlder, node: id(node),
                    problem: "\(title(node)) runs an older release than others.",
                    meaning:
                        "The releases are compatible. New features are unavailable until all nodes "
                        + "are upgraded.",
                    host: host(node), command: "apt install ./daybook_*.deb"))
        }
        guard older.isEmpty, let upgrade = answer.member("upgrade", root) else { return }
        let (rules, newestRules) = (number("rules", upgrade), number("newest_rules", upgrade))
        guard rules < newestRules, answer.text("leader", root) != "-" else { return }
        let obstacles = answer.texts("waits_for", upgrade)
        findings.append(
            Finding(
                .upgradeUnfinished,
                problem:
                    "The upgrade is not finished: the log has rules \(rules), and this release "
                    + "knows \(newestRules)."
                    + (obstacles.isEmpty ? "" : " " + obstacles.joined(separator: " ")),
                meaning: "Until it is finished, you can roll back to the older release, and "
                    + "new features are unavailable. Make a backup first: finishing cannot be undone.",
                command: daybook(obstacles.isEmpty ? "upgrade finish" : "upgrade status")))
    }

    mutating func lookAtSettings() {
        var moved: [String] = []
        for node in nodes {
            for member in answer.elements("reaches_elsewhere", node) {
                let (id, address) = (answer.text("id", member), answer.text("address", member))
                guard !moved.contains(id) else { continue }
                moved.append(id)
                findings.append(
                    Finding(
                        .addressUnrecorded, node: id,
                        problem: "Node \(id) is reached at \(address), but the log has a "
                            + "different address.",
                        meaning: "Nodes and gateways that start without --nodes do not find it.",
                        command: daybook("member move \(id) --address \(ShellWord.quoted(address))")
                    ))
            }
        }
        for doubt in answer.elements("doubted_settings", root) {
            findings.append(
                Finding(
                    .settingDoubtful, problem: answer.text("message", doubt) + ".",
                    meaning: "The times of these events may be misinterpreted. Nothing is lost.",
                    command: answer.text("command", doubt) + flags))
        }
    }
}
