import Bytes

/// The lines of a bulk post that have no final result yet. Only this type decides which are resent.
package struct PendingLines {
    package struct Settled: Equatable {
        /// The line's index in the original post.
        package let index: Int
        package let answer: LineAnswer
        /// The response line that `answer` was parsed from.
        package let text: [UInt8]
    }

    /// The reason why the first pending line has no final result.
    package enum Obstacle: Equatable {
        case refusal(ServiceRefusal)
        /// The response is truncated, or does not match the lines sent.
        case mismatch
    }

    private var lines: [(index: Int, bytes: [UInt8])]
    private let keepsOrder: Bool
    /// The results of pending lines that will be resent only to keep their order, by line index.
    /// A line that was recorded keeps that result in place of the "duplicate" that the resend gets.
    package private(set) var answered: [Int: Settled] = [:]

    /// With `keepsOrder`, a retry resends everything from the first line without a final result, so
    /// results are reported in line order. Otherwise only lines without a final result are resent.
    package init(_ lines: [[UInt8]], keepsOrder: Bool) {
        self.lines = lines.enumerated().map { ($0.offset, $0.element) }
        self.keepsOrder = keepsOrder
    }

    package var isEmpty: Bool { lines.isEmpty }

    /// The body of the next request: the pending lines, each ending in a newline.
    package var body: [UInt8] {
        var body: [UInt8] = []
        for line in lines {
            body.append(contentsOf: line.bytes)
            if line.bytes.last != 0x0A { body.append(0x0A) }
        }
        return body
    }

    /// Parses a response body, which may be truncated, and removes the lines with a final result.
    package mutating func take(_ response: [UInt8]) -> (settled: [Settled], obstacle: Obstacle?) {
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
            let earlier = answered[line.index]?.answer
            if case .duplicate? = answer, case .recorded? = earlier { answer = earlier }
            switch answer {
            case nil: obstacle = obstacle ?? .mismatch
            case .transient(let refusal)?, .fatal(let refusal)?:
                obstacle = obstacle ?? .refusal(refusal)
            case let answer? where obstacle == nil || !keepsOrder:
                settled.append(Settled(index: line.index, answer: answer, text: texts[offset]))
                answered[line.index] = nil
                continue
            case let answer?:
                if case .recorded? = earlier { break }
                answered[line.index] = Settled(
                    index: line.index, answer: answer, text: texts[offset])
            }
            rest.append(line)
        }
        lines = Array(rest)
        return (settled, obstacle)
    }
}
