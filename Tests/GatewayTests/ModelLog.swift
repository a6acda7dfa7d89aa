import Bytes
import PeerWire
import Records

@testable import Gateway

/// A log of events with revisions, and a node that answers pages of it.
struct ModelLog {
    struct Event {
        let id: Int
        let script: String
        /// Minutes after midnight.
        let started: Int
        let isFinished: Bool
    }

    private(set) var events: [Event] = []
    /// The sequence of each event's next revision; `.max` if it has none.
    private var followers: [Int] = []
    private var newest: [Int: Int] = [:]
    /// Sequences of a page at most.
    var pageSequences = 60
    /// The size of each event's note.
    var noteBytes = 0
    private var random: RandomSource

    init(seed: UInt64, count: Int) {
        random = RandomSource(seed: seed)
        for _ in 0..<count { append() }
    }

    mutating func append() {
        let id = random.below(events.count + 3)
        if let older = newest.updateValue(events.count, forKey: id) {
            followers[older] = events.count
        }
        followers.append(.max)
        events.append(
            Event(
                id: id, script: "Script \(random.below(8))",
                started: random.below(40), isFinished: random.below(3) == 0))
    }

    private func isNewest(_ place: Int, before end: Int) -> Bool {
        followers[place] >= end
    }

    /// Sequences of what a search finds, in its order.
    func search(
        _ filters: [String], _ term: String?, _ sort: String, _ order: String,
        before end: Int? = nil
    ) -> [Int] {
        let end = end ?? events.count
        var found = (0..<end).filter { place in
            let event = events[place]
            return isNewest(place, before: end)
                && filters.allSatisfy { filter in
                    switch filter {
                    case "running": !event.isFinished
                    case "finished": event.isFinished
                    default: event.started >= 10
                    }
                }
                && (term.map { event.script.lowercased().contains($0.lowercased()) } ?? true)
        }
        if sort == "start_time" {
            found.sort { (events[$0].started, $0) < (events[$1].started, $1) }
        }
        return order == "asc" ? found : found.reversed()
    }

    /// Answers what the search asks next; false when it is of another log.
    mutating func answer(_ search: inout SearchRun) -> Bool {
        switch search.question {
        case .slice(let request): return search.take(answer(request))
        case .event: preconditionFailure("a search for one event")
        }
    }

    /// The response of a node.
    private mutating func answer(_ request: SliceRequest) -> Slice {
        let until = min(Int((request.until?.value).map { Int(clamping: $0) } ?? .max), events.count)
        var rest = min(Int(request.from.value), until)..<until
        var slice = Slice(head: RowsHead(id: 1, outcome: .found))
        let before = min(Int(clamping: request.filter.newestBefore?.value ?? 0), events.count)
        for _ in 0..<(1 + random.below(pageSequences)) where !rest.isEmpty {
            guard slice.matchCount < request.matchLimit else { break }
            let place = request.isFalling ? rest.upperBound - 1 : rest.lowerBound
            rest = request.isFalling ? rest.dropLast() : rest.dropFirst()
            let isNamed =
                request.named.isEmpty || request.named.contains(Sequence(UInt64(place)))
            guard isNamed, isNewest(place, before: before),
                isWanted(events[place], request.filter)
            else { continue }
            slice.matchCount += 1
            guard request.form != .count else { continue }
            slice.places.append(
                EventPlace(
                    sequence: Sequence(UInt64(place)), startedAt: Self.time(events[place].started)))
            if request.form == .rows { slice.rows += row(place) }
        }
        slice.head.end = Sequence(UInt64(events.count))
        slice.head.next = Sequence(UInt64(request.isFalling ? rest.upperBound : rest.lowerBound))
        return slice
    }

    private static func time(_ minutes: Int) -> Timestamp {
        Timestamp(microseconds: (1_795_478_400 + Int64(minutes) * 60) * 1_000_000)
    }

    private func row(_ place: Int) -> [UInt8] {
        let event = events[place]
        let minutes = event.started < 10 ? "0\(event.started)" : "\(event.started)"
        return Array(
            ("{\"unique_id\":\"id \(event.id)\",\"script_name\":\"\(event.script)\","
                + "\"start_time\":\"2026-11-24T00:\(minutes):00Z\","
                + "\"notes\":[\"\(String(repeating: "n", count: noteBytes))\"],"
                + "\"sequence\":\(place)}\n")
                .utf8)
    }

    private func isWanted(_ event: Event, _ filter: EventFilter) -> Bool {
        let time = Self.time(event.started)
        let since =
            (filter.since.map { $0 <= time } ?? true)
            && (filter.untilTime.map { time < $0 } ?? true)
        let state: Bool =
            switch filter.state {
            case .any: true
            case .running: !event.isFinished
            case .finished: event.isFinished
            case .neither: false
            }
        return since && state
            && (filter.search?.isFound(in: Array(event.script.utf8)) ?? true)
    }
}
