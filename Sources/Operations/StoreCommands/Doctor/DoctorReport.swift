import Bytes
import CommandLine
import Diagnosis
import JSON

/// The result of `daybook doctor`: the things checked and the problems found.
struct DoctorReport: Sendable {
    /// Whether the cluster serves, or a directory alone was looked at.
    var serves = true
    /// In the words of people, such as `http://127.0.0.1:7400: 3 nodes`.
    var lookedAt: [String] = []
    /// The checks that could not be made, each with its reason.
    var unseen: [String] = []
    var findings: [Finding] = []
    /// Risks that may be intended. They do not change the exit code.
    var warnings: [String] = []

    var code: ExitCode { !serves ? .notReady : findings.isEmpty ? .done : .refused }

    mutating func add(_ other: DoctorReport) {
        serves = serves && other.serves
        lookedAt += other.lookedAt
        unseen += other.unseen
        findings += other.findings
        warnings += other.warnings
    }

    /// One line when all is well; otherwise a paragraph for each finding, the gravest first.
    var text: String {
        let seen = "Looked at \(lookedAt.joined(separator: "; "))."
        let rest =
            warnings.map { "Warning: \($0)\n" }.joined()
            + unseen.map { "Not seen: \($0).\n" }.joined()
        guard !findings.isEmpty else {
            let verdict = warnings.isEmpty ? "All is well." : "No failures, but see the warnings."
            return Printable.lines("\(verdict) \(seen)\n" + rest)
        }
        return Printable.lines(
            paragraphs.joined(separator: "\n") + "\n\(Self.wrapped(seen, ""))" + rest)
    }

    /// The report for a terminal: the verdict first, then one paragraph for each finding.
    var terminalText: String {
        let verdict: String =
            if !findings.isEmpty {
                "Found \(Counted.text(findings.count, "problem")). Below each is what helps."
            } else if !warnings.isEmpty {
                "Found no problem, but \(Counted.text(warnings.count, "warning"))."
            } else {
                "Found no problem."
            }
        let lists: [String] = [
            ("Warnings", warnings), ("Could not check", unseen), ("Details", lookedAt),
        ]
        .filter { !$1.isEmpty }
        .map { "\($0):\n" + $1.map { "- " + Self.wrapped($0, "  ") }.joined() }
        return Printable.lines(([verdict + "\n"] + paragraphs + lists).joined(separator: "\n"))
    }

    private var paragraphs: [String] {
        findings.enumerated().map { place, finding in
            let number = "\(place + 1). "
            let indent = String(repeating: " ", count: number.count)
            // The command is in one piece, to be copied.
            return number + Self.wrapped(finding.problem, indent) + indent
                + Self.wrapped(finding.meaning, indent)
                + (finding.commandLine.map { indent + $0 + "\n" } ?? "")
        }
    }

    /// Lines that fit a terminal, the later ones behind `indent`.
    private static func wrapped(_ text: String, _ indent: String) -> String {
        var lines = ""
        var used = indent.count
        for word in text.split(separator: " ") {
            if used + word.count >= 80, used > indent.count {
                lines += "\n" + indent
                used = indent.count
            } else if used > indent.count {
                lines += " "
                used += 1
            }
            lines += word
            used += word.count
        }
        return lines + "\n"
    }

    var json: [UInt8] {
        let state = !serves ? "not-serving" : findings.isEmpty ? "well" : "to-do"
        return JSONObject([
            "state": state, "looked_at": lookedAt, "not_seen": unseen, "warnings": warnings,
            "findings": findings,
        ]).jsonLine
    }
}
