import Ledger
import Monitoring
import Records

/// The incidents that the Scripts page shows: the open ones, and the last dismissed one of each key.
struct ScriptIncidents: Sendable {
    /// Incidents, keyed by the marks of scripts and of their hosts.
    private(set) var byMark: [UInt64: [Incident]] = [:]
    /// Those of monitors whose runs are one job. Only their runs tell their scripts.
    private var unplaced: [Incident] = []

    init(_ book: MonitorBook) {
        var newest: [IncidentKey: Incident] = [:]
        for incident in book.incidents.closed + book.incidents.open {
            newest[incident.key] = incident
        }
        for incident in newest.values.sorted(by: { $0.id < $1.id })
        where incident.closure.map({ $0.ending == .dismissed }) ?? true {
            if incident.key.subject == 0 {
                unplaced.append(incident)
            } else {
                byMark[incident.key.subject, default: []].append(incident)
            }
        }
    }

    var neededRuns: [Sequence] { unplaced.compactMap(\.cause.run) }

    /// Open incidents that name no run that could be read, as of a job that has never run.
    var unplacedCount: Int { unplaced.count { $0.closure == nil } }

    mutating func place(by records: RunLookup) {
        var rest: [Incident] = []
        for incident in unplaced {
            guard let run = incident.cause.run.flatMap({ records[$0] }) else {
                rest.append(incident)
                continue
            }
            byMark[run.key.mark(), default: []].append(incident)
        }
        unplaced = rest
    }
}
