import Bytes
import CommandLine
import Linux

/// How much of a long reading is done: a line on the terminal, from the second second on.
package struct ScanProgress {
    static let patienceNanoseconds: UInt64 = 1_000_000_000
    static let intervalNanoseconds: UInt64 = 100_000_000
    static let barWidth = 24

    private let total: Int
    private let verb: String
    private let isShown: Bool
    private let startedAt: UInt64
    private var drawnAt: UInt64
    package private(set) var bytes = 0
    private var hasLine = false

    /// `total` bytes are there to be read; more may come.
    package init(
        _ verb: String, total: Int, isShown: Bool = StandardStream.error.isTerminal,
        now: UInt64 = Clock.monotonicNanoseconds()
    ) {
        self.verb = verb
        self.total = total
        self.isShown = isShown
        startedAt = now
        drawnAt = now + Self.patienceNanoseconds
    }

    package mutating func add(_ count: Int, now: UInt64 = Clock.monotonicNanoseconds()) {
        bytes += count
        guard isShown, now >= drawnAt else { return }
        drawnAt = now + Self.intervalNanoseconds
        hasLine = true
        let columns = StandardStream.error.terminalColumns ?? 80
        let line = text(nanoseconds: now - startedAt)
        StandardStream.error.replaceLine(with: String(line.prefix(max(columns - 1, 1))))
    }

    /// Takes the line away.
    package mutating func clear() {
        guard hasLine else { return }
        hasLine = false
        StandardStream.error.replaceLine(with: "")
    }

    /// How long it took, and how fast it was.
    func speed(now: UInt64 = Clock.monotonicNanoseconds()) -> String {
        let seconds = max(Double(now - startedAt) / 1e9, 0.001)
        let tenths = UInt64(seconds * 10 + 0.5)
        return "\(ByteText.text(bytes)) read in \(tenths / 10).\(tenths % 10) s, "
            + "\(UInt64(Double(bytes) / seconds / 1e6)) MB/s"
    }

    package func text(nanoseconds: UInt64) -> String {
        let seconds = max(Double(nanoseconds) / 1e9, 0.001)
        let share = total > 0 ? min(Double(bytes) / Double(total), 1) : 0
        let filled = Int(share * Double(Self.barWidth))
        let bar =
            String(repeating: "#", count: filled)
            + String(repeating: ".", count: Self.barWidth - filled)
        var text =
            "\(verb) [\(bar)] \(Int(share * 100))%  "
            + "\(ByteText.text(bytes)), \(UInt64(Double(bytes) / seconds / 1e6)) MB/s"
        if share > 0 {
            text += "  ETA \(ProgressLine.clock(UInt64(seconds / share * (1 - share))))"
        }
        return text
    }
}
