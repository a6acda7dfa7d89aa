import JSON
import Records

/// The problems that monitors see in one script, which the overview need not have.
struct ScriptIncidents {
    private struct Found {
        let problem: String
        /// Of the run that opened it.
        let sequence: UInt64
        let limitSeconds: Double
    }

    private let requests: ScriptRequests
    /// The values of `ScriptRequests.keyMembers`.
    private let key: [String]

    init(_ row: Int, of overview: JSONAnswer, _ requests: ScriptRequests) {
        self.requests = requests
        key = ScriptRequests.keyMembers.map { overview.text($0, row) }
    }

    /// For each problem with an open incident, the sequence through which a dismissal closes it. With
    /// `wereDismissed`, the problems of dismissed incidents instead. nil if the list is refused.
    func newestRuns(wereDismissed: Bool) throws -> [String: UInt64]? {
        guard let incidents = try list(wereDismissed: wereDismissed) else { return nil }
        guard !incidents.isEmpty else { return [:] }
        let query: [(String, String?)] = zip(ScriptRequests.keyMembers, key).map {
            ("\($0)", $1.isEmpty ? nil : $1)
        }
        let page: JSONAnswer = try requests.get("/v1/scripts/detail", query + [("days", "1")])
        var newest: [String: UInt64] = [:]
        for incident in incidents {
            let sequence: UInt64 = Self.newestRun(of: incident, page)
            newest[incident.problem] = max(newest[incident.problem] ?? 0, sequence)
        }
        return newest
    }

    private func list(wereDismissed: Bool) throws -> [Found]? {
        let query: [(String, String?)] = [
            ("state", wereDismissed ? "closed" : "open"), ("limit", "1000"),
        ]
        var found: [Found] = []
        var next: String?
        var watch = PageWatch()
        repeat {
            let page: JSONAnswer
            do throws(CommandFailure) {
                page = try requests.get("/v1/incidents", query + [("before", next)])
            } catch {
                guard error.code == .refused else { throw error }
                return nil
            }
            for incident in page.elements("incidents", page.document.root) {
                guard !wereDismissed || page.text("ending", incident) == "dismissed",
                    let run = page.member("run", incident), isOfScript(run, page),
                    let sequence = UInt64(page.text("sequence", run))
                else { continue }
                found.append(
                    Found(
                        problem: page.text("problem", incident), sequence: sequence,
                        limitSeconds: Double(page.text("limit_seconds", incident)) ?? 0))
            }
            next = UInt64(page.text("next", page.document.root)).map { "\($0)" }
            try watch.advance(to: next)
        } while next != nil
        return found
    }

    private func isOfScript(_ run: Int, _ page: JSONAnswer) -> Bool {
        zip(ScriptRequests.keyMembers, key).allSatisfy {
            page.text($0, run).utf8.elementsEqual($1.utf8)
        }
    }

    /// An incident names its first run, and later ones can keep it open. So all runs so far are covered,
    /// but for `hung` only as far as they are over the limit: a younger one may still hang.
    private static func newestRun(of incident: Found, _ page: JSONAnswer) -> UInt64 {
        let root: Int = page.document.root
        func sequences(_ runs: [Int]) -> [UInt64] {
            runs.compactMap { UInt64(page.text("sequence", $0)) }
        }
        func seconds(_ name: StaticString, _ object: Int) -> Double {
            Double(EventTimes.moment(page.text(name, object))?.microseconds ?? 0) / 1e6
        }
        let recent: [Int] = page.elements("recent_runs", root)
        guard incident.problem == ScriptProblem.hung.slug else {
            let last: [Int] = page.elements("hosts", root).compactMap {
                page.member("last_run", $0)
            }
            return max(incident.sequence, sequences(recent + last).max() ?? 0)
        }
        let latestStart: Double = seconds("as_of", root) - incident.limitSeconds
        let hanging: [Int] = recent.filter {
            page.text("outcome", $0) == "running" && seconds("start_time", $0) < latestStart
        }
        // Runs that are too old for the page may hang too.
        let older: UInt64 = max(sequences(recent).min() ?? 0, 1) - 1
        return max(incident.sequence, older, sequences(hanging).max() ?? 0)
    }
}
