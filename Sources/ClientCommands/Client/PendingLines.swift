import Bytes

/// The lines of a bulk post that have no last answer yet. This alone decides which are sent again.
struct PendingLines {
    struct Settled: Equatable {
        /// Among the lines that were given.
        let index: Int
        let answer: LineAnswer
        /// The line of the response.
        let text: [UInt8]
    }

    /// Why the first of the remaining lines has no last answer.
    enum Obstacle: Equatable {
        case refusal(ServiceRefusal)
        /// The response ends early, or is not one to these lines.
        case mismatch
    }

    private var lines: [(index: Int, bytes: [UInt8])]
    private let keepsOrder: Bool
    /// Lines that were recorded behind an unsettled one. Sent again, they are duplicates of themselves.
    private var recorded: [Int: LineAnswer] = [:]

    /// `keepsOrder`: all lines from the first unsettled one on are sent again, and settle in their order.
    init(_ lines: [[UInt8]], keepsOrder: Bool) {
        self.lines = lines.enumerated().map { ($0.offset, $0.element) }
        self.keepsOrder = keepsOrder
    }

    var isEmpty: Bool { lines.isEmpty }

    /// Of the next request.
    var body: [UInt8] {
        var body: [UInt8] = []
        for line in lines {
            body.append(contentsOf: line.bytes)
            if line.bytes.last != 0x0A { body.append(0x0A) }
        }
        return body
    }

    /// Takes the body of the response, which may be cut off.
    mutating func take(_ response: [UInt8]) -> (settled: [Settled], obstacle: Obstacle?) {
        var texts: [[UInt8]] = []
        var start = 0
        while start < response.count, texts.count <= lines.count {
            let end = response.span.lineFeed(from: start, end: response.count)
            texts.append(Array(response[start..<end]))
            start = end + 1
        }
        guard texts.count <= lines.count else { return ([], .mismatch) }
        var settled: [Settled] = []
        var obstacle: Obstacle?
        var rest = lines[..<0]
        for (offset, line) in lines.enumerated() {
            var answer = offset < texts.count ? LineAnswer(texts[offset]) : nil
            if case .duplicate? = answer { answer = recorded[line.index] ?? answer }
            switch answer {
            case nil: obstacle = obstacle ?? .mismatch
            case .transient(let refusal)?, .fatal(let refusal)?:
                obstacle = obstacle ?? .refusal(refusal)
            case let answer? where obstacle == nil || !keepsOrder:
                settled.append(Settled(index: line.index, answer: answer, text: texts[offset]))
                continue
            case .recorded?: recorded[line.index] = answer
            default: break
            }
            rest.append(line)
        }
        lines = Array(rest)
        return (settled, obstacle)
    }
}
