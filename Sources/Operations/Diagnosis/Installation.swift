/// How Daybook is installed on a host: its units, settings file and data directory. Advice takes the
/// other hosts to be like the one that gave the status. A wrong unit refuses to start, and names the right one.
package struct Installation: StatusObject {
    package enum Part: Sendable { case node, gateway }

    /// A command, and a sentence for the case that it does not apply.
    package struct Step: Sendable {
        package let command: String
        /// Empty, or begins with a space.
        package var caveat: String = ""

        /// The caveat, with the container's name if that is known.
        func caveat(on host: String?) -> String {
            guard let host, !host.contains(" "), caveat.hasSuffix(Installation.containerEnd) else {
                return caveat
            }
            return caveat.dropLast(Installation.containerEnd.count) + " the container \(host)."
        }
    }

    private static let containerEnd: String = " its container."

    package static let settingsDirectory: String = "/etc/daybook"
    package static let guides: String = "/usr/share/doc/daybook/docs/guides"
    /// The package's usual service.
    package static let serve: Installation = .init()
    /// The two services of a cluster from `daybook setup`.
    package static let separate: Installation = {
        var separate = Installation()
        (separate.nodeUnit, separate.gatewayUnit) = ("daybook-node", "daybook-gateway")
        separate.settingsFile = "\(settingsDirectory)/gateway.conf"
        separate.dataDirectory += "/node"
        return separate
    }()

    package private(set) var nodeUnit: String = "daybook-serve"
    package private(set) var gatewayUnit: String = "daybook-serve"
    package private(set) var settingsFile: String = "\(settingsDirectory)/serve.conf"
    package var dataDirectory: String = "/var/lib/daybook"
    /// Whether one of the package's units is known to run the server.
    package var isPackaged: Bool = false
    /// Whether `daybook demo` runs the nodes, and the events are generated samples.
    package var isDemo: Bool = false
    /// Whether the image runs the server. Its engine is unknown, so advice has no command for it.
    package var isContainer: Bool = false
    /// Whether `--cluster-hosts` is set.
    package var hasHostList: Bool = false
    /// Whether `--backup-directory` is set.
    package var makesBackups: Bool = false

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("node_unit", &nodeUnit)
        coder.member("gateway_unit", &gatewayUnit)
        coder.member("settings_file", &settingsFile)
        coder.member("data_directory", &dataDirectory)
        coder.member("packaged", &isPackaged)
        coder.member("demo", &isDemo, unless: false)
        coder.member("container", &isContainer, unless: false)
        coder.member("host_list", &hasHostList, unless: false)
        coder.member("makes_backups", &makesBackups, unless: false)
    }

    /// Whether hosts come in through `--cluster-hosts`, and not through `daybook host invite`.
    package var joinsByList: Bool { isContainer || hasHostList }

    package func restart(_ part: Part) -> Step { systemctl("restart", part) }

    package func systemctl(_ verb: String, _ part: Part) -> Step {
        if isDemo, part == .node {
            let advice = " To restart a node, type its number in the demo's terminal."
            return Step(command: "", caveat: advice)
        }
        if isContainer {
            let action = ["start": "Start", "disable --now": "Stop"][verb] ?? "Restart"
            return Step(command: "", caveat: " \(action)\(Self.containerEnd)")
        }
        return step(
            "systemctl \(verb) \(unit(part))",
            byHand: verb == "reload" ? "send it SIGHUP" : "\(verb) it")
    }

    package func journal(_ part: Part, _ options: String = "-n 50") -> Step {
        if isContainer { return Step(command: "", caveat: " Read the log of\(Self.containerEnd)") }
        return step("journalctl -u \(unit(part)) \(options)", byHand: "read its output")
    }

    /// The place of a gateway's flag, for a sentence such as "Set … and restart".
    package func setting(_ flag: String) -> String {
        guard isPackaged || isContainer else { return "--\(flag)" }
        let name = flag.uppercased().split(separator: "-").joined(separator: "_")
        return "DAYBOOK_\(name) in \(isContainer ? "the container's environment" : settingsFile)"
    }

    /// A sentence for advice to delete a directory; empty outside containers.
    package var deletionHint: String {
        isContainer
            ? " The image has no `rm`, so use another container that mounts the volume." : ""
    }

    /// The advice for a cluster that needs one more host.
    var growth: Step {
        guard joinsByList else { return Step(command: "daybook host invite HOST") }
        return Step(
            command: "",
            caveat: " Start each host of \(setting("cluster-hosts")). To add one, first give all "
                + "hosts the longer list.")
    }

    private func unit(_ part: Part) -> String { part == .node ? nodeUnit : gatewayUnit }

    private func step(_ command: String, byHand: String) -> Step {
        Step(
            command: command,
            caveat: isPackaged
                ? ""
                : " If you started Daybook by hand, \(byHand), and leave out the command that follows."
        )
    }
}
