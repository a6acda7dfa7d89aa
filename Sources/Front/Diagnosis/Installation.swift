/// How Daybook is installed on a host: its units, settings file and data directory. Advice takes the
/// other hosts to be like the one that gave the status. A wrong unit refuses to start, and names the right one.
package struct Installation: StatusObject {
    package enum Part: Sendable { case node, gateway }

    /// A command, and a sentence for the case that it does not apply.
    package struct Step: Sendable {
        package let command: String
        /// Empty, or begins with a space.
        package var caveat: String = ""
    }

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

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("node_unit", &nodeUnit)
        coder.member("gateway_unit", &gatewayUnit)
        coder.member("settings_file", &settingsFile)
        coder.member("data_directory", &dataDirectory)
        coder.member("packaged", &isPackaged)
        coder.member("demo", &isDemo, unless: false)
    }

    package func restart(_ part: Part) -> Step { systemctl("restart", part) }

    func systemctl(_ verb: String, _ part: Part) -> Step {
        if isDemo, part == .node {
            let advice = " To restart a node, type its number in the demo's terminal."
            return Step(command: "", caveat: advice)
        }
        return step(
            "systemctl \(verb) \(unit(part))",
            byHand: verb == "reload" ? "send it SIGHUP" : "\(verb) it")
    }

    package func journal(_ part: Part, _ options: String = "-n 50") -> Step {
        step("journalctl -u \(unit(part)) \(options)", byHand: "read its output")
    }

    /// The place of a gateway's flag, for a sentence such as "Set … and restart".
    package func setting(_ flag: String) -> String {
        guard isPackaged else { return "--\(flag)" }
        let name = flag.uppercased().split(separator: "-").joined(separator: "_")
        return "DAYBOOK_\(name) in \(settingsFile)"
    }

    private func unit(_ part: Part) -> String { part == .node ? nodeUnit : gatewayUnit }

    private func step(_ command: String, byHand: String) -> Step {
        Step(
            command: command,
            caveat: isPackaged
                ? "" : " If you started Daybook by hand, \(byHand) instead of running this command."
        )
    }
}
