import Bytes
import Records

// Releases side by side, and settings that events speak against.

extension ClusterExamination {
    mutating func lookAtReleases() {
        for node in nodes where node.isReachable && node.hasRetiredProtocol {
            findings.append(retired(node, kind: .releaseOlder))
        }
        guard !nodes.contains(where: \.hasRetiredProtocol) else { return }
        let known = nodes.filter { $0.isReachable && $0.protocolVersion != nil }
        let newest = known.compactMap(\.protocolVersion).max() ?? 0
        let older = known.filter { $0.protocolVersion != newest }
        let step: Installation.Step =
            installation.isContainer
            ? .init(command: "", caveat: " Roll the new image out, one container at a time.")
            : .init(command: "apt install ./daybook_*.deb")
        for node in older {
            findings.append(
                Finding(
                    .releaseOlder, node: id(node),
                    problem: "\(title(node)) runs an older release than others.",
                    meaning:
                        "The releases are compatible. New features are unavailable until all nodes "
                        + "are upgraded.",
                    host: host(node), step: step))
        }
        guard older.isEmpty, let upgrade = view.upgrade else { return }
        let (rules, newestRules) = (upgrade.rules, upgrade.newestRules)
        guard rules < newestRules, view.leader != nil else { return }
        let obstacles = upgrade.waitsFor
        findings.append(
            Finding(
                .upgradeUnfinished,
                problem:
                    "The upgrade is not finished: the log has rules \(rules), and this release "
                    + "knows \(newestRules)."
                    + (obstacles.isEmpty ? "" : " " + obstacles.joined(separator: " ")),
                meaning: "Until it is finished, you can roll back to the release before this one, "
                    + "but no further, and new features are unavailable. Make a backup first: finishing cannot be undone.",
                command: daybook(obstacles.isEmpty ? "upgrade finish" : "upgrade status")))
    }

    /// The finding for a node whose release is too old to speak with this one.
    func retired(_ node: NodeView, kind: FindingKind) -> Finding {
        Finding(
            kind, node: id(node),
            problem: "\(title(node)) runs a release that is too old for a rolling upgrade.",
            meaning: "It cannot work with servers of this release, and its files are unharmed. "
                + "To upgrade, \(PeerVersion.restartRemedy). Make a backup first: its release "
                + "cannot open the store afterwards.",
            host: host(node), command: "")
    }

    mutating func lookAtSettings() {
        var moved: [String] = []
        for node in nodes {
            for member in node.reachesElsewhere {
                let (id, address) = ("\(member.id)", member.address)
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
        for doubt in view.doubtedSettings {
            findings.append(
                Finding(
                    .settingDoubtful, problem: doubt.message + ".",
                    meaning: "The times of these events may be misinterpreted. Nothing is lost.",
                    command: doubt.command + flags))
        }
    }
}
