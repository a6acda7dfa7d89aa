import Records

/// When the hosts of a script had their first and their last runs. It tells containers, which replace
/// each other, from a server that has died.
struct HostTurnover: Sendable {
    /// Both in ascending order.
    private var arrivals: [Timestamp] = []
    private var departures: [Timestamp] = []

    init(_ lives: [ClosedRange<Timestamp>] = []) {
        arrivals = lives.map(\.lowerBound).sorted()
        departures = lives.map(\.upperBound).sorted()
    }

    mutating func replace(_ old: ClosedRange<Timestamp>?, by new: ClosedRange<Timestamp>?) {
        func move(_ from: Timestamp?, _ to: Timestamp?, in times: inout [Timestamp]) {
            guard from != to else { return }
            if let from {
                let offset: Int = times.firstIndex(whereRising: { $0 >= from })
                if offset < times.count, times[offset] == from { times.remove(at: offset) }
            }
            if let to { times.insert(to, at: times.firstIndex(whereRising: { $0 > to })) }
        }
        move(old?.lowerBound, new?.lowerBound, in: &arrivals)
        move(old?.upperBound, new?.upperBound, in: &departures)
    }

    /// Whether the host with this life took over from another, and a third took over before `missed`.
    /// Of a host that has lived longer than a history, the arrival is unknown.
    func hasComeAndGone(_ life: ClosedRange<Timestamp>, _ missed: MissedRuns) -> Bool {
        let (first, last): (Timestamp, Timestamp) = (life.lowerBound, life.upperBound)
        guard first > last.daysBefore(RunTimes.days), let deadline = missed.deadline else {
            return false
        }
        let gap: Int = max(last.microseconds(until: deadline), 0)
        func has(_ times: [Timestamp], from start: Timestamp, through end: Timestamp) -> Bool {
            let offset: Int = times.firstIndex(whereRising: { $0 >= start })
            return offset < times.count && times[offset] <= end
        }
        return has(
            departures, from: first.advanced(byMicroseconds: -gap),
            through: min(first.advanced(byMicroseconds: gap), last.advanced(byMicroseconds: -1)))
            && has(
                arrivals,
                from: max(last.advanced(byMicroseconds: -gap), first.advanced(byMicroseconds: 1)),
                through: deadline)
    }
}
