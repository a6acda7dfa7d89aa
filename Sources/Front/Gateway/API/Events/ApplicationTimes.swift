import Ledger
import Records

// Times are read by the conventions of the application that the request acts for.

extension GatewayCore {
    /// Reads the event in `set`; `bytes` is what its document was parsed from. Returns the refusal of what
    /// can only be a repeated post, recorded when the application's settings were others: the leader knows
    /// it by what was sent, and takes it for nothing else. `dateOrder` replaces the application's.
    mutating func readEvent(
        _ credential: Credential, _ bytes: Span<UInt8>, dateOrder: TimeConventions.DateOrder? = nil
    ) throws(Refusal) -> Refusal? {
        let application = credential.application
        let conventions = dateOrder.map { times(of: application, in: $0) } ?? times(of: application)
        reading.read(&set, bytes, times: conventions)
        guard reading.faults.isEmpty else {
            let refusal = Refusal.judging(reading.faults)
            guard reading.mayBeRepeated else { throw refusal }
            reading.expected = .greatest
            return refusal
        }
        guard !reading.lacksZone else { throw lackingZone(of: credential.application) }
        // A request with its own order says nothing about the application's setting.
        guard reading.contradictsDateOrder, dateOrder == nil else { return nil }
        let host = String(decoding: set.text[reading.parameters.hostName], as: UTF8.self)
        doubt(.dateOrder, of: credential.application, on: host)
        return nil
    }

    /// How times of an application are read; those of none as UTC, and month first.
    mutating func times(of application: String) -> TimeReading {
        if let lastTimes, lastTimes.application == application { return lastTimes.times }
        let conventions = directory?.application(application)?.times ?? TimeConventions()
        let times = TimeReading(conventions, zones: zones)
        lastTimes = (application, times)
        return times
    }

    /// The application's time zone with another date order.
    private func times(of application: String, in order: TimeConventions.DateOrder) -> TimeReading {
        var conventions = directory?.application(application)?.times ?? TimeConventions()
        conventions.dateOrder = order
        return TimeReading(conventions, zones: zones)
    }

    /// The `date_order` of a bulk request; nil if it has none.
    func dateOrder(in query: NativeQuery) throws(Refusal) -> TimeConventions.DateOrder? {
        guard let slug = query.word("date_order") else { return nil }
        guard let order = TimeConventions.DateOrder.allCases.first(where: { $0.slug == slug })
        else {
            throw Refusal.judging([ParameterFault("date_order", .unrecognized, "mdy, dmy or ymd")])
        }
        return order
    }

    /// Not the client's fault: another gateway may know the zone, and this one after its repair.
    private func lackingZone(of application: String) -> Refusal {
        let zone = directory?.application(application)?.times.timeZone ?? ""
        return Refusal(
            .notReady,
            "This gateway does not know \(zone), the time zone of \(application), and cannot read "
                + "times without an offset from UTC. Install or update the tz database (package "
                + "tzdata) on its host and start it again, or send times with an offset.")
    }

    /// Applications whose times without an offset this gateway cannot read, with their zones.
    package var applicationsWithoutZone: [(application: String, zone: String)] {
        guard let directory else { return [] }
        return directory.applications.filter { !zones.contains($0.times.timeZone) }
            .map { ($0.slug, $0.times.timeZone) }
    }
}
