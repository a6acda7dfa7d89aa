import Bytes
import Records

/// Sums, with or without histograms, by a dense index.
package struct SumTable: Sendable {
    private var sums: [RunSum] = []
    private var histograms: DurationHistograms = .init()
    private let hasHistograms: Bool

    init(hasHistograms: Bool) { self.hasHistograms = hasHistograms }

    var count: Int { sums.count }
    var heldBytes: Int { sums.capacity * MemoryLayout<RunSum>.stride + histograms.heldBytes }

    package subscript(group: Int) -> RunSum { sums[group] }

    /// The duration in microseconds that `percent` of the group's finished runs do not exceed, by
    /// nearest rank, with an error below 1/128. nil without finished runs or without a histogram.
    package func percentile(_ percent: Int, of group: Int) -> UInt64? {
        let sum: RunSum = sums[group]
        guard sum.histogram != 0 else { return nil }
        let count = Int(sum.finished)
        let rank: Int = max((count * percent + 99) / 100, 1)
        guard rank < count else { return sum.longest }
        let bin: Int = histograms.bin(atRank: rank, in: sum.histogram, count: count)
        return min(DurationHistograms.microseconds(in: bin), sum.longest)
    }

    /// Adds an empty sum, and returns its index.
    mutating func addGroup() -> Int {
        sums.append(RunSum())
        return sums.count - 1
    }

    /// Adds each run to the group at the same index.
    mutating func add(_ runs: Span<CountedRun>, to groups: Span<Int>) {
        guard hasHistograms else {
            var table = sums.mutableSpan
            for index in 0..<runs.count { table[groups[index]].add(runs[index]) }
            return
        }
        var next: Int = 0
        while true {
            next = histograms.addWhileRoom(runs, from: next, groups: groups, to: &sums)
            guard next < runs.count else { return }
            add(runs[next], to: groups[next])
            next += 1
        }
    }

    @inline(__always)
    mutating func add(_ run: CountedRun, to group: Int) {
        guard hasHistograms else { return sums[group].add(run) }
        var sum: RunSum = sums[group]
        if run.duration != CountedRun.running {
            let bin: Int = DurationHistograms.bin(of: run.duration)
            histograms.add(bin: bin, to: &sum.histogram, count: Int(sum.finished))
        }
        sum.add(run)
        sums[group] = sum
    }

    /// Only for tables without histograms.
    mutating func add(_ sum: RunSum, to group: Int) { sums[group].add(sum) }

    // MARK: On the wire

    func append(_ group: Int, to bytes: inout [UInt8]) {
        let sum: RunSum = sums[group]
        sum.append(to: &bytes)
        guard hasHistograms else { return }
        histograms.append(sum.histogram, count: Int(sum.finished), to: &bytes)
    }

    /// Adds an encoded sum to a group, or with nil passes over it. Its runs are taken from `budget`;
    /// more than that is a defect.
    mutating func merge(
        into group: Int?, budget: inout UInt32, _ cursor: inout ByteCursor,
        _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        let added = try RunSum(&cursor, bytes)
        guard added.count <= budget else { throw ByteDefect(offset: cursor.offset) }
        budget -= added.count
        guard let group, hasHistograms else {
            if let group { sums[group].add(added) }
            guard hasHistograms else { return }
            return try DurationHistograms.skip(count: Int(added.finished), &cursor, bytes)
        }
        var sum: RunSum = sums[group]
        try histograms.merge(
            Int(added.finished), into: &sum.histogram, count: Int(sum.finished), &cursor, bytes)
        sum.add(added)
        sums[group] = sum
    }
}
