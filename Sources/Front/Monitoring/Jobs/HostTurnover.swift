import Records

/// When the hosts of a script had their first and their last runs. It tells containers, which replace
/// each other, from a server that has died.
struct HostTurnover: Sendable {
    typealias Life = ClosedRange<Timestamp>

    /// In ascending order of first runs, and then of last ones.
    private var lives: [Life]
    /// The last runs, in ascending order.
    private var departures: [Timestamp]

    init(_ all: [Life] = []) {
        lives = all.sorted(by: Self.precedes)
        departures = all.map(\.upperBound).sorted()
    }

    private static func precedes(_ left: Life, _ right: Life) -> Bool {
        (left.lowerBound, left.upperBound) < (right.lowerBound, right.upperBound)
    }

    mutating func replace(_ old: Life?, by new: Life?) {
        func move<Value: Equatable>(
            _ from: Value?, _ to: Value?, in values: inout [Value],
            by precedes: (Value, Value) -> Bool
        ) {
            if let from {
                let offset: Int = values.firstIndex(whereRising: { !precedes($0, from) })
                if offset < values.count, values[offset] == from { values.remove(at: offset) }
            }
            if let to {
                values.insert(to, at: values.firstIndex(whereRising: { precedes(to, $0) }))
            }
        }
        guard old != new else { return }
        move(old, new, in: &lives, by: Self.precedes)
        move(old?.upperBound, new?.upperBound, in: &departures, by: <)
    }

    /// Until when the host with this life counts as replaced; nil if it does not. It must have taken over
    /// from one host, and another must have come before `missed`. That may be a visitor, unless it runs
    /// again or is followed by the next. Of a host that has outlived a history, the arrival is unknown.
    func replacedUntil(_ life: Life, _ missed: MissedRuns) -> Timestamp? {
        let (first, last): (Timestamp, Timestamp) = (life.lowerBound, life.upperBound)
        guard first > last.daysBefore(RunTimes.days), let deadline = missed.deadline else {
            return nil
        }
        let gap: Int = max(last.microseconds(until: deadline), 0)
        let earliest: Timestamp = first.advanced(byMicroseconds: -gap)
        guard
            let departure = departures[departures.firstIndex(whereRising: { $0 >= earliest })...]
                .first,
            departure < last, departure <= first.advanced(byMicroseconds: gap)
        else { return nil }
        let since: Timestamp = max(last.advanced(byMicroseconds: -gap), first)
        let later: ArraySlice<Life> = lives[
            lives.firstIndex(whereRising: { $0.lowerBound > since })...]
        guard later.first?.lowerBound ?? .never <= deadline else { return nil }
        let end: Timestamp = deadline.advanced(byMicroseconds: gap)
        let goesOn: Bool = later.lazy.prefix { $0.lowerBound <= end }.contains {
            $0.upperBound > deadline
        }
        return goesOn ? .never : end
    }
}
