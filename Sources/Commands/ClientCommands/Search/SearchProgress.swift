import CommandLine
import Linux

/// Tells on standard error how far a search is, which may have to read much: in a terminal on one line
/// that goes when the search is over.
struct SearchProgress {
    /// After so many seconds somebody who waits wants to know.
    let seconds: UInt64?
    private let isTerminal: Bool
    private var line: ProgressLine

    init(_ query: SearchQuery, isTerminal: Bool = StandardStream.error.isTerminal) {
        // A search by start_time sorts the whole log in one step, so it has no progress to show.
        seconds = isTerminal && query.sort != "start_time" ? 1 : nil
        self.isTerminal = isTerminal
        line = ProgressLine(total: nil, isShown: isTerminal, now: 0)
    }

    mutating func show(_ found: String, _ page: SearchPage) {
        let text = Self.text(found, percent: page.percent)
        if isTerminal { line.say(text) } else { StandardStream.error.write(text + "\n") }
    }

    mutating func clear() { line.clear() }

    static func text(_ found: String, percent: Int64?) -> String {
        percent.map { "\(found), \($0)% of the log searched" } ?? "\(found); the search goes on"
    }
}
