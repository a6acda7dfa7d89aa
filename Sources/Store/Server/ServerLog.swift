import Linux
import Records
import Synchronization

/// What a process tells its operator: one line an event on standard error.
///
/// `2026-11-24T08:00:00.000000Z level=info from=node-1 event="leads" term=3`
package struct ServerLog: Sendable {
    package enum Level: String, Sendable { case info, warning, error }

    /// Who speaks, such as `node-1` or `gateway`.
    package let source: String

    package init(source: String) { self.source = source }

    /// Lines of this process that were not written.
    private static let dropped = Locked(0)
    private static let isMuted: Atomic<Bool> = .init(false)

    /// Stops or resumes all lines of this process, as while the demo records its samples.
    package static func mute(_ isOn: Bool) { isMuted.store(isOn, ordering: .relaxed) }

    /// Writes one line. Values with spaces or quotes are quoted, and control characters are escaped.
    ///
    /// Loops write here, so it never waits for a reader that stands still: lines that find no room are
    /// dropped, and the next one that does comes behind their number.
    package func write(_ level: Level, _ event: String, _ fields: [(String, String)] = []) {
        guard !Self.isMuted.load(ordering: .relaxed) else { return }
        let text = line(level, event, fields)
        Self.dropped.withLock { dropped in
            if dropped > 0 {
                let loss = line(.warning, "dropped lines", [("lines", "\(dropped)")])
                if StandardStream.error.offer(loss) { dropped = 0 }
            }
            if dropped > 0 || !StandardStream.error.offer(text) { dropped += 1 }
        }
    }

    /// Writes a text for people between two lines. A terminal has no room for a line while another
    /// thread writes to it, so a plain write would make the log drop one.
    package static func announce(_ text: String) {
        let isWritten: Bool = dropped.withLock { _ in StandardStream.error.offer(text) }
        if !isWritten { StandardStream.error.write(text) }
    }

    private func line(_ level: Level, _ event: String, _ fields: [(String, String)]) -> String {
        let time = RFC3339.text(Timestamp(microseconds: Clock.wallMicroseconds()))
        var line = "\(time) level=\(level.rawValue) from=\(source) event=\(quoted(event))"
        for (name, value) in fields { line += " \(name)=\(quoted(value))" }
        return line + "\n"
    }

    private func quoted(_ value: String) -> String {
        let isPlain =
            !value.isEmpty && value.utf8.allSatisfy { $0 > 0x20 && $0 != 0x22 && $0 < 0x7F }
        if isPlain { return value }
        var text = "\""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"": text += "\\\""
            case "\\": text += "\\\\"
            case "\n": text += "\\n"
            default: text += TerminalEscaper.escapeSequence(for: scalar) ?? String(scalar)
            }
        }
        return text + "\""
    }
}
