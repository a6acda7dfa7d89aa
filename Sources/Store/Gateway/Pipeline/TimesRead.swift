import Records
import Times

/// Collects the moments that a request's local times were read as, for the header `Daybook-Times-Read`.
/// Only the request's handler writes to it, on the loop that reads it afterwards.
final class TimesRead: @unchecked Sendable {
    /// Further moments are left out, because proxies limit the size of headers.
    private static let limit: Int = 16

    private var moments: [String] = []

    var header: String { moments.joined(separator: ", ") }

    fileprivate func add(_ moment: String) {
        if moments.count < Self.limit, !moments.contains(moment) { moments.append(moment) }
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
