import Ledger
import Records
import Times

/// How an application's times are read. Caches the last application's, because every event needs it.
package struct ApplicationTimes {
    private var last: (application: String, generation: UInt64, reading: TimeReading)?

    mutating func reading(of application: String, _ state: GatewayState) -> TimeReading {
        if let last, last.generation == state.directoryGeneration, last.application == application {
            return last.reading
        }
        let reading: TimeReading = state.times(of: application)
        last = (application, state.directoryGeneration, reading)
        return reading
    }

    /// The application's reading, with what a bulk request states instead.
    mutating func reading(
        of application: String, _ options: BulkOptions, _ state: GatewayState
    ) -> TimeReading {
        guard options.dateOrder != nil || options.timeZone != nil else {
            return reading(of: application, state)
        }
        var conventions: TimeConventions = state.conventions(of: application)
        conventions.dateOrder = options.dateOrder ?? conventions.dateOrder
        conventions.timeZone = options.timeZone ?? conventions.timeZone
        return TimeReading(conventions, zones: state.zones)
    }

    /// A 503, because the client is not at fault: another gateway may know the zone.
    static func unknownZone(of application: String, _ state: GatewayState) -> Refusal {
        let zone: String = state.conventions(of: application).timeZone
        return Refusal(
            .notReady,
            "This gateway does not know \(zone), the time zone of \(application), and cannot read "
                + "times without an offset from UTC. Install or update the tz database (package "
                + "tzdata) on its host and start it again, or send times with an offset.")
    }

    /// The applications whose time zone this gateway does not know.
    package static func withoutZone(
        _ state: GatewayState
    ) -> [(application: String, zone: String)] {
        (state.directory?.applications ?? []).filter { !state.zones.contains($0.times.timeZone) }
            .map { ($0.slug, $0.times.timeZone) }
    }
}
