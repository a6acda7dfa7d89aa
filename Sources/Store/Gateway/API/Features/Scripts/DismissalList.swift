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
        let end = offset + page.count
        return .json([
            "dismissals": page.map(Self.json), "total": rows.count,
            "next_offset": end < rows.count ? end : nil, "complete": reading.isComplete,
        ])
    }

    private static func json(_ row: Row) -> JSONObject {
        let (key, dismissal) = (row.key, row.dismissal)
        return [
            "application": ScriptJSON.text(key.application),
            "file_name": ScriptJSON.text(key.fileName),
            "script_name": ScriptJSON.text(key.scriptName),
            "host_name": row.hostName.map(ScriptJSON.text), "scope": row.scope.rawValue,
            "problem": dismissal.problem.slug, "sequence": dismissal.through.value,
            "dismissed_at": dismissal.dismissedAt,
            "subject": DismissalRoutes.text(ofMark: key.mark()),
            "job": row.hostName.map { DismissalRoutes.text(ofMark: key.mark(host: $0)) },
        ]
    }
}
