import JSON

/// One thing that is wrong, with what it means and the command that helps.
package struct Finding: Equatable, Sendable {
    /// For programs; stays the same between releases.
    package let name: String
    /// The node that it is about.
    package var node: String?
    /// What is wrong, in a sentence.
    package let problem: String
    /// What that means for the events.
    package let meaning: String
    /// Where the command runs; nil: where this one does.
    package var host: String?
    package let command: String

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
        _ kind: FindingKind, node: String? = nil, problem: String, meaning: String,
        host: String? = nil, command: String
    ) {
        self.init(
            name: kind.rawValue, node: node, problem: problem, meaning: meaning, host: host,
            command: command)
    }
}

extension [Finding] {
    /// Appends a JSON array.
    package func append(to output: inout [UInt8]) {
        var array = JSONArrayWriter(to: &output)
        for finding in self {
            array.element(to: &output)
            var row = JSONObjectWriter(to: &output)
            row.member("finding", finding.name, to: &output)
            if let node = finding.node.flatMap({ UInt64($0) }) {
                row.member("node", node, to: &output)
            }
            row.member("problem", finding.problem, to: &output)
            row.member("meaning", finding.meaning, to: &output)
            if let host = finding.host { row.member("host", host, to: &output) }
            row.member("command", finding.command, to: &output)
            if let kind = FindingKind(rawValue: finding.name) {
                row.member("severity", finding.severity, to: &output)
                if let runbook = kind.runbook { row.member("runbook", runbook, to: &output) }
            }
            row.close(to: &output)
        }
        array.close(to: &output)
    }
}
