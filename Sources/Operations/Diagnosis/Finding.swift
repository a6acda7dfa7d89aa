/// One thing that is wrong, with what it means and the command that helps.
package struct Finding: Equatable, Sendable {
    /// A machine-readable identifier, stable across releases.
    package private(set) var name: String
    /// The node that it is about.
    package var node: String?
    /// The name that tells it from others of its kind and node, such as a sink's; may be empty.
    package var subject: String = ""
    /// One sentence that states the problem.
    package private(set) var problem: String
    /// The problem's consequences for events.
    package private(set) var meaning: String
    /// Where the command runs; nil: where this one does.
    package var host: String?
    /// Empty if no command is known to help without harm.
    package private(set) var command: String

    /// The command with its host; nil without one.
    package var commandLine: String? {
        command.isEmpty ? nil : (host.map { "On \($0): " } ?? "") + command
    }

    package var severity: String {
        FindingKind(rawValue: name)?.isCritical == true ? "critical" : "warning"
    }

    package init(
        name: String, node: String? = nil, problem: String, meaning: String, host: String? = nil,
        command: String
    ) {
        self.name = name
        self.node = node
        self.problem = problem
        self.meaning = meaning
        self.host = host
        self.command = command
    }

    init(
        _ kind: FindingKind, node: String? = nil, subject: String = "", problem: String,
        meaning: String,
        host: String? = nil, command: String
    ) {
        self.init(
            name: kind.rawValue, node: node, problem: problem, meaning: meaning, host: host,
            command: command)
        self.subject = subject
    }

    init(
        _ kind: FindingKind, node: String? = nil, subject: String = "", problem: String,
        meaning: String, host: String? = nil, step: Installation.Step
    ) {
        self.init(
            kind, node: node, subject: subject, problem: problem,
            meaning: meaning + step.caveat(on: host), host: host, command: step.command)
    }

    /// The caveat is added only where it takes the place of the command.
    package init(
        name: String, problem: String, meaning: String, host: String? = nil, step: Installation.Step
    ) {
        self.init(
            name: name, problem: problem,
            meaning: meaning + (step.command.isEmpty ? step.caveat(on: host) : ""), host: host,
            command: step.command)
    }

    /// Whether both are about one problem, whichever gateway has found it.
    func isSame(as other: Finding) -> Bool {
        (name, node, subject) == (other.name, other.node, other.subject)
    }
}

extension Finding: StatusObject {
    package init() { self.init(name: "", problem: "", meaning: "", command: "") }

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("finding", &name)
        var number = node.flatMap { UInt64($0) }
        coder.optional("node", &number)
        node = number.map { "\($0)" }
        coder.member("subject", &subject, unless: "")
        coder.member("problem", &problem)
        coder.member("meaning", &meaning)
        coder.optional("host", &host)
        coder.member("command", &command)
        // The other members follow from the name.
        guard let kind = FindingKind(rawValue: name) else { return }
        var derived = (severity: severity, runbook: kind.runbook)
        coder.member("severity", &derived.severity)
        coder.optional("runbook", &derived.runbook)
    }
}
