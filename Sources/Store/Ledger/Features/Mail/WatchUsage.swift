package import Bytes

/// How much of their limits the `no stop_time` rules use.
package struct WatchUsage: Equatable, Sendable {
    /// At most `MailLimits.watchedRuns`.
    package let runs: Int
    /// Pairs of a run and a rule; at most `watchLimit`.
    package let watches: Int
    package let watchLimit: Int

    package init(runs: Int, watches: Int, watchLimit: Int) {
        self.runs = runs
        self.watches = watches
        self.watchLimit = watchLimit
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        runs = Int(try cursor.integer(bytes, as: UInt32.self))
        watches = Int(try cursor.integer(bytes, as: UInt32.self))
        watchLimit = Int(try cursor.integer(bytes, as: UInt32.self))
    }

    package func append(to bytes: inout [UInt8]) {
        for number in [runs, watches, watchLimit] {
            bytes.append(littleEndian: UInt32(clamping: number))
        }
    }
}
