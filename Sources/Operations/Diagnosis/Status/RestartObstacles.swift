import Bytes

/// The things that would keep a running node or gateway from serving after a restart.
package struct RestartObstacles: StatusObject {
    /// Its systemd unit if that is not enabled; otherwise empty.
    package var disabledUnit: String = ""
    /// The addresses that it uses, and cannot look up at present.
    package var unresolvedAddresses: [String] = []

    package init() {}

    package init(disabledUnit: String, unresolvedAddresses: [String]) {
        (self.disabledUnit, self.unresolvedAddresses) = (disabledUnit, unresolvedAddresses)
    }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("disabled_unit", &disabledUnit, unless: "")
        coder.member("unresolved", &unresolvedAddresses, unless: [])
    }

    /// `server` begins a sentence.
    package func warnings(about server: String) -> [String] {
        var warnings: [String] = []
        if !disabledUnit.isEmpty {
            warnings.append(
                "\(server) would not start after a reboot, because its service is not enabled. Run "
                    + "there: systemctl enable \(ShellWord.quoted(disabledUnit))")
        }
        if !unresolvedAddresses.isEmpty {
            warnings.append(
                "\(server) cannot look up \(unresolvedAddresses.joined(separator: ", ")). It still "
                    + "has the addresses, but would lack them after a restart. Check its name server, "
                    + "or put the names into its /etc/hosts.")
        }
        return warnings
    }
}

extension ClusterExamination {
    var restartWarnings: [String] {
        // Neither a replaced cluster nor a rehearsal is meant to come back.
        guard !view.isReplaced, !view.isRehearsal else { return [] }
        return nodes.flatMap { $0.restartObstacles.warnings(about: title($0)) }
            + view.restartObstacles.warnings(about: "The gateway")
    }
}
