import EventFiles

/// The events that are sent together, and what is known of each.
///
/// Events are settled from the front alone: from the first one that is not recorded for certain,
/// all are sent again, so that events of one unique_id keep the order of the file. One that was
/// recorded behind it is then a duplicate of itself, and counts as recorded. What could not be read
/// of the file has its place among them, and is not sent.
struct AppendWindow {
    static let eventLimit = 512
    static let byteLimit = 1_024 * 1_024

    /// The last word on one event.
    struct Settled: Equatable {
        let event: FileEvent
        let answer: LineAnswer
    }

    private struct Entry {
        let event: FileEvent
        var answer: LineAnswer?
    }

    private var entries: [Entry] = []
    private var byteCount = 0
    /// How many entries the attempt has answers for.
    private var answered = 0
    /// How many from the front are settled by the attempt.
    private var settledCount = 0
    /// The answer that ended the settled front.
    private(set) var interruption: LineAnswer?

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }
    var firstLine: UInt64? { entries.first?.event.line }
    /// Whether every event has an answer.
    var isAnswered: Bool { answered == entries.count }

    func hasRoom(for event: FileEvent) -> Bool {
        entries.isEmpty
            || entries.count < Self.eventLimit
                && byteCount + event.byteCount + 1 <= Self.byteLimit
    }

    mutating func append(_ event: FileEvent) {
        precondition(hasRoom(for: event), "\(entries.count) events of \(byteCount) bytes")
        entries.append(Entry(event: event))
        byteCount += event.byteCount + 1
    }

    /// Begins an attempt: the body of its request, one event a line. Empty when nothing is to be sent.
    mutating func begin() -> [UInt8] {
        answered = 0
        settledCount = 0
        interruption = nil
        var body: [UInt8] = []
        body.reserveCapacity(byteCount)
        for case .event(let content) in entries.lazy.map(\.event.content) {
            body.append(contentsOf: content)
            body.append(0x0A)
        }
        answerFaults()
        return body
    }

    /// Takes the answer to the next event. False when no event is left to be answered.
    mutating func take(_ answer: LineAnswer) -> Bool {
        guard answered < entries.count else { return false }
        switch (answer, entries[answered].answer) {
        case (.duplicate, .recorded?): break
        default: entries[answered].answer = answer
        }
        if answer.isLast {
            settle()
        } else {
            answered += 1
            interruption = interruption ?? answer
        }
        answerFaults()
        return true
    }

    private mutating func settle() {
        answered += 1
        if interruption == nil { settledCount = answered }
    }

    /// Nobody answers what is not sent.
    private mutating func answerFaults() {
        while answered < entries.count,
            case .fault(let reason) = entries[answered].event.content
        {
            entries[answered].answer = .unreadable(reason)
            settle()
        }
    }

    /// Takes the settled events out; the rest is for the next attempt.
    mutating func removeSettled() -> [Settled] {
        let settled = entries[..<settledCount].map { entry in
            guard let answer = entry.answer else {
                preconditionFailure("line \(entry.event.line) settled without an answer")
            }
            return Settled(event: entry.event, answer: answer)
        }
        entries.removeFirst(settledCount)
        byteCount = entries.reduce(0) { $0 + $1.event.byteCount + 1 }
        answered = 0
        settledCount = 0
        return settled
    }
}
