import Records

/// What is to happen, earliest first; what is due at the same time, in the order of insertion.
///
/// A binary heap of times. The events, which are large, stay where they were put.
struct EventQueue<Event> {
    private struct Slot {
        let time: Instant
        let order: UInt64
        /// Of the event in `events`.
        let place: Int

        func isBefore(_ other: Slot) -> Bool {
            time == other.time ? order < other.order : time < other.time
        }
    }

    private var slots: [Slot] = []
    private var events: [Event?] = []
    /// Places in `events` that hold none.
    private var free: [Int] = []
    private var inserted: UInt64 = 0

    var nextTime: Instant? { slots.first?.time }

    mutating func insert(_ event: Event, at time: Instant) {
        inserted += 1
        slots.append(Slot(time: time, order: inserted, place: keep(event)))
        var place = slots.count - 1
        while place > 0, slots[place].isBefore(slots[(place - 1) / 2]) {
            slots.swapAt(place, (place - 1) / 2)
            place = (place - 1) / 2
        }
    }

    private mutating func keep(_ event: Event) -> Int {
        guard let place = free.popLast() else {
            events.append(event)
            return events.count - 1
        }
        events[place] = event
        return place
    }

    mutating func removeFirst() -> (time: Instant, event: Event)? {
        guard let first = slots.first else { return nil }
        let last = slots.removeLast()
        if !slots.isEmpty {
            slots[0] = last
            sink()
        }
        free.append(first.place)
        return events[first.place].take().map { (first.time, $0) }
    }

    private mutating func sink() {
        var place = 0
        while true {
            let left = 2 * place + 1
            guard left < slots.count else { return }
            let right = left + 1
            let least = right < slots.count && slots[right].isBefore(slots[left]) ? right : left
            guard slots[least].isBefore(slots[place]) else { return }
            slots.swapAt(place, least)
            place = least
        }
    }
}
