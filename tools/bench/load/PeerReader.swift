/// Answers of Redis, NATS and PostgreSQL, counted and not kept. An error ends the run.
struct PeerReader: AnswerReader {
    private static let newline: UInt8 = 10

    let status = 200
    private(set) var eventCount = 0

    private let wire: Wire
    private let isReplay: Bool
    /// Received bytes that do not yet form a complete part.
    private var bytes: [UInt8] = []
    private var offset = 0
    private var partsLeft = 0
    /// The id of the last entry of a full page of Redis.
    private var lastID: String?
    /// The NATS consumer of this replay. Those of earlier replays go on delivering new posts.
    private var consumer: Substring?

    var nextPage: RequestTemplate? { lastID.map { Wire.redisPage(from: "(\($0)") } }

    init(_ wire: Wire, isReplay: Bool) {
        self.wire = wire
        self.isReplay = isReplay
    }

    mutating func begin(partCount: Int) {
        partsLeft = partCount
        eventCount = 0
        (lastID, consumer) = (nil, nil)
    }

    mutating func consume(_ bytes: [UInt8]) throws(ResponseDefect) -> Bool {
        self.bytes += bytes
        while partsLeft > 0, try takePart() {}
        self.bytes.removeFirst(offset)
        offset = 0
        return partsLeft == 0
    }

    /// False when it is not whole.
    private mutating func takePart() throws(ResponseDefect) -> Bool {
        switch wire {
        case .http: preconditionFailure("answers of HTTP are read elsewhere")
        case .redis, .redisLua: try takeReply()
        case .nats: try takeMessage()
        case .postgresql: try takeRows()
        }
    }

    /// A reply of Redis, or the head of a list of them.
    private mutating func takeReply() throws(ResponseDefect) -> Bool {
        guard let end = bytes[offset...].firstIndex(of: Self.newline) else { return false }
        var next = end + 1
        let number = bytes[(offset + 1)..<(end - 1)].reduce(0) { $0 * 10 + Int($1) - 48 }
        switch UnicodeScalar(bytes[offset]) {
        case "$":
            next += number + 2
            guard next <= bytes.count else { return false }
            if isReplay, eventCount == Wire.pageEvents - 1, lastID == nil {
                lastID = String(decoding: bytes[(end + 1)..<(next - 2)], as: UTF8.self)
            }
            // In a replay, what is as long as an event is one.
            if !isReplay || number == RequestTemplate.eventBytes { eventCount += 1 }
        case "*": partsLeft += number
        case ":" where number > 0: break
        case "+": break
        default:
            let text = String(decoding: bytes[offset..<end], as: UTF8.self)
            throw ResponseDefect(description: "Redis: \(text)")
        }
        offset = next
        partsLeft -= 1
        return true
    }

    /// A line of NATS, with the message that it announces.
    private mutating func takeMessage() throws(ResponseDefect) -> Bool {
        guard let line = line() else { return false }
        let words = line.split(separator: " ")
        switch words.first {
        case "MSG", "HMSG":
            let count = Int(words.last ?? "") ?? 0
            let begin = offset + line.utf8.count + 2
            guard bytes.count >= begin + count + 2 else { return false }
            // The second subscription has what a replay delivers.
            if words[2] == "2" {
                countDelivery(acknowledgedAt: words[3])
            } else {
                let text = String(decoding: bytes[begin..<(begin + count)], as: UTF8.self)
                guard !text.contains("\"error\"") else {
                    throw ResponseDefect(description: "NATS: \(text)")
                }
                if !isReplay {
                    eventCount += 1
                    partsLeft -= 1
                }
            }
            offset = begin + count + 2
            return true
        case "PONG": partsLeft -= 1
        case "-ERR": throw ResponseDefect(description: "NATS: \(line)")
        default: break
        }
        offset += line.utf8.count + 2
        return true
    }

    /// The subject ends with the consumer, the number of deliveries, the message's numbers in the stream
    /// and for the consumer, a time, and the number of messages to come.
    private mutating func countDelivery(acknowledgedAt subject: Substring) {
        let fields = Array(subject.split(separator: ".").suffix(6))
        guard fields.count == 6 else { return }
        if fields[3] == "1" { consumer = fields[0] }
        guard fields[0] == consumer else { return }
        eventCount += 1
        if fields[5] == "0" { partsLeft = 0 }
    }

    /// A message of PostgreSQL: a type, a length that counts itself, and the rest.
    private mutating func takeRows() throws(ResponseDefect) -> Bool {
        guard bytes.count - offset >= 5 else { return false }
        let length = bytes[(offset + 1)..<(offset + 5)].reduce(0) { $0 << 8 | Int($1) }
        guard bytes.count - offset > length else { return false }
        let text = bytes[(offset + 5)..<(offset + 1 + length)]
        switch UnicodeScalar(bytes[offset]) {
        case "d": eventCount += 1
        case "C" where !isReplay:
            let words = String(decoding: text.dropLast(), as: UTF8.self).split(separator: " ")
            eventCount += Int(words.last ?? "") ?? 0
        case "Z": partsLeft -= 1
        case "E":
            throw ResponseDefect(
                description: "PostgreSQL: \(String(decoding: text, as: UTF8.self))")
        default: break
        }
        offset += 1 + length
        return true
    }

    /// Up to the next end of a line, without it; nil when there is none.
    private func line() -> String? {
        guard let end = bytes[offset...].firstIndex(of: Self.newline) else { return nil }
        return String(decoding: bytes[offset..<(end - 1)], as: UTF8.self)
    }
}
