import Records

/// When the hosts of a script had their first and their last runs. It tells containers, which replace
/// each other, from a server that has died.
struct HostTurnover: Sendable {
    typealias Life = ClosedRange<Timestamp>

    /// In ascending order of first runs, and then of last ones.
    private var lives: [Life]
    /// The same in ascending order of last runs, and then of first ones.
    private var departures: [Life]

    init(_ all: [Life] = []) {
        lives = all.sorted(by: Self.precedes)
        departures = all.sorted(by: Self.departsBefore)
    }

    private static func precedes(_ left: Life, _ right: Life) -> Bool {
        (left.lowerBound, left.upperBound) < (right.lowerBound, right.upperBound)
    }

    private static func departsBefore(_ left: Life, _ right: Life) -> Bool {
        (left.upperBound, left.lowerBound) < (right.upperBound, right.lowerBound)
    }

    mutating func replace(_ old: Life?, by new: Life?) {
        func move(in values: inout [Life], by precedes: (Life, Life) -> Bool) {
            if let old {
                let offset: Int = values.firstIndex(whereRising: { !precedes($0, old) })
                if offset < values.count, values[offset] == old { values.remove(at: offset) }
            }
            if let new {
                values.insert(new, at: values.firstIndex(whereRising: { precedes(new, $0) }))
            }
        }
        guard old != new else { return }
        move(in: &lives, by: Self.precedes)
        move(in: &departures, by: Self.departsBefore)
    }

    /// Until when the host with this life counts as replaced; nil if it does not. It must have taken over
    /// from a host that came before it, and another must have come before `missed` and outlived it. That
    /// may be a visitor, unless it runs again or is followed by the next. Of a host that has outlived a
    /// history, the arrival is unknown.
    func replacedUntil(_ life: Life, _ missed: MissedRuns) -> Timestamp? {
        let (first, last): (Timestamp, Timestamp) = (life.lowerBound, life.upperBound)
        guard first > last.daysBefore(RunTimes.days), let deadline = missed.deadline else {
            return nil
        }
        let gap: Int = max(last.microseconds(until: deadline), 0)
        let earliest: Timestamp = first.advanced(byMicroseconds: -gap)
        // Hosts that ran side by side for most of this life did not hand over.
        let overlap = min(gap, first.microseconds(until: last) / 2)
        let latest = first.advanced(byMicroseconds: overlap)
        let offset = departures.firstIndex(whereRising: { $0.upperBound >= earliest })
        let departed = departures[offset...].lazy.prefix {
            $0.upperBound < last && $0.upperBound <= latest
        }
        guard departed.contains(where: { $0.lowerBound <= first }) else { return nil }
        let since: Timestamp = last.advanced(byMicroseconds: -overlap)
        let later: ArraySlice<Life> = lives[
            lives.firstIndex(whereRising: { $0.lowerBound > since })...]
        let arrived = later.lazy.prefix { $0.lowerBound <= deadline }
        guard arrived.contains(where: { $0.upperBound > last }) else { return nil }
        let end: Timestamp = deadline.advanced(byMicroseconds: gap)
        let goesOn: Bool = later.lazy.prefix { $0.lowerBound <= end }.contains {
            $0.upperBound > deadline
        }
        return goesOn ? .never : end
    }
}
