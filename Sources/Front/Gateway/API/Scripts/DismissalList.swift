import JSON
import Ledger
import Monitoring
import PeerWire
import Records

/// The response of `GET /v1/scripts/dismissals`. A dismissal has only a mark, so its names come from
/// the scripts that the reader reaches.
struct DismissalList: ScriptView {
    private struct Row: Sendable {
        let key: ScriptKey
        /// nil for all hosts.
        let hostName: [UInt8]?
        let scope: DismissalScope
        let dismissal: Dismissal
    }

    static let schema: Schema = .object([
        .required("dismissals", .array(rowSchema)), .required("total", .integer()),
        .optional("next_offset", .integer()), .required("complete", .flag),
    ])

    private static let rowSchema: Schema = .object([
        .required("application", .text()), .required("file_name", .text()),
        .required("script_name", .text()), .optional("host_name", .text()),
        .required("scope", .words(DismissalScope.allCases.map(\.rawValue))),
        .required("problem", .words(ScriptProblem.allCases.map(\.slug))),
        .required("sequence", .integer()), .required("dismissed_at", .time),
        .required("subject", .text()), .optional("job", .text()),
    ])

    private let book: MonitorBook
    private let offset: Int
    private let limit: Int
    /// The newest first.
    private var rows: [Row] = []

    init(_ book: MonitorBook, offset: Int, limit: Int) {
        self.book = book
        self.offset = offset
        self.limit = limit
    }

    func shows(_ history: ScriptHistory) -> Bool { !stored(for: history).isEmpty }

    mutating func take(_ scripts: [ScriptSummary], _ context: ScriptContext) -> [Sequence] {
        rows = scripts.flatMap { script in
            stored(for: script.history).filter { Self.isInForce($0, script, now: context.now) }
        }
        rows.sort { $0.dismissal.dismissedAt > $1.dismissal.dismissedAt }
        return []
    }

    private func stored(for history: ScriptHistory) -> [Row] {
        var marks: [(mark: UInt64, host: [UInt8]?, scope: DismissalScope)] = [
            (history.key.mark(), nil, .script)
        ]
        for host in history.hosts {
            let mark = history.key.mark(host: host.hostName)
            marks.append((mark, host.hostName, .host))
            marks.append((Dismissal.retirementMark(of: mark), host.hostName, .retirement))
        }
        return marks.flatMap { mark, host, scope in
            ScriptProblem.allCases.compactMap { book.dismissal(of: mark, $0) }.map {
                Row(key: history.key, hostName: host, scope: scope, dismissal: $0)
            }
        }
    }

    /// Whether it hides a problem now, or still covers the last run of one of its hosts.
    private static func isInForce(_ row: Row, _ script: ScriptSummary, now: Timestamp) -> Bool {
        let hides = script.dismissed.contains {
            $0.dismissal == row.scope && $0.problem == row.dismissal.problem
                && $0.hostName == row.hostName ?? $0.hostName
        }
        return hides
            || script.history.hosts.contains { host in
                guard host.hostName == row.hostName ?? host.hostName, let last = host.runs.last
                else { return false }
                return row.dismissal.covers(run: last.sequence, now: now)
            }
    }

    func response(_ reading: ScriptReading, requestID: String) -> Response {
        let page = Array(rows.dropFirst(offset).prefix(limit))
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.list("dismissals", page, to: &body, Self.append)
        object.member("total", UInt64(rows.count), to: &body)
        if offset + page.count < rows.count {
            object.member("next_offset", UInt64(offset + page.count), to: &body)
        }
        object.member("complete", reading.isComplete, to: &body)
        object.close(to: &body)
        return .json(body)
    }

    private static func append(_ row: Row, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        let names: [(StaticString, [UInt8]?)] = [
            ("application", row.key.application), ("file_name", row.key.fileName),
            ("script_name", row.key.scriptName), ("host_name", row.hostName),
        ]
        for case (let member, let name?) in names {
            object.member(member, String(decoding: name, as: UTF8.self), to: &output)
        }
        object.member("scope", row.scope.rawValue, to: &output)
        object.member("problem", row.dismissal.problem.slug, to: &output)
        object.member("sequence", row.dismissal.through.value, to: &output)
        object.member("dismissed_at", RFC3339.text(row.dismissal.dismissedAt), to: &output)
        object.member("subject", DismissalRoutes.text(ofMark: row.key.mark()), to: &output)
        if let host = row.hostName {
            object.member(
                "job", DismissalRoutes.text(ofMark: row.key.mark(host: host)), to: &output)
        }
        object.close(to: &output)
    }
}
