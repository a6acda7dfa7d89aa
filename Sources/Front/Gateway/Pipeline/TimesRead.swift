import Records
import Synchronization
import Times

/// Collects the moments that a request's local times were read as, for the header `Daybook-Times-Read`.
final class TimesRead: Sendable {
    /// Further moments are left out, because proxies limit the size of headers.
    private static let limit: Int = 16

    private let moments: Mutex<[String]> = .init([])

    var header: String { moments.withLock { $0.joined(separator: ", ") } }

    fileprivate func add(_ moment: String) {
        moments.withLock { if $0.count < Self.limit, !$0.contains(moment) { $0.append(moment) } }
    }
}

extension Request {
    /// Reads the times in the parameters by `times`, and reports them in the response.
    func reporting(_ times: TimeReading) -> TimeReading {
        var reporting = times
        reporting.onLocalTime = { [timesRead] moment in
            let offset = times.secondsAhead(at: moment) ?? 0
            timesRead?.add(RFC3339.exactText(moment, secondsAhead: offset))
        }
        return reporting
    }

    /// Reads the times in the parameters as the caller's application writes them.
    func times(_ state: GatewayState) -> TimeReading {
        reporting(state.times(of: credential.application))
    }
}
