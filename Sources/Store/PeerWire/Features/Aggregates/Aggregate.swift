package import Bytes
import Records
package import Times

// Invariants:
// - aggregates of consecutive parts of the log, merged in that order, give the same figures wherever the log
//   was cut. So only `merge` leaves values out, and a feeder resolves values in the order of their first runs
// - no group has more runs than `runCount`
// - a run is not added to the total: that is the sum of `ungrouped` and of the first attribute's values, or
//   without attributes of `ungrouped` and the buckets

/// The figures of many runs by value, by time and by both. A node adds runs to one and sends it; a gateway
/// merges those. A *group* is the index of a sum in `table`.
package struct Aggregate: Sendable {
    /// A value's runs in one bucket, by the groups of both.
    private struct Cell: Hashable {
        let value: UInt32
        let bucket: UInt32
    }

    /// The group of the runs that the total would lack otherwise.
    private static let ungrouped: Int = 0
    /// Precedes the number of runs in an encoding without histograms.
    private static let unbinnedMark: UInt32 = .max

    package let grouping: Grouping
    package private(set) var table: SumTable
    package private(set) var runCount: UInt32 = 0
    /// One for each of the grouping's attributes.
    package private(set) var values: [ValueGroups]
    /// The group of each bucket that has runs.
    package private(set) var buckets: [TimeBuckets.Key: Int] = [:]
    /// From the first of them to the last.
    package private(set) var bucketKeys: ClosedRange<TimeBuckets.Key>?
    private var cells: [Cell: UInt32] = [:]
    /// Runs come almost in the order of time, so most are in the bucket of the previous one.
    private var lastBucket: (microseconds: Range<Int64>, group: Int) = (0..<0, 0)
    /// The bucket and cell of each value's previous run, indexed by the value's group.
    private var lastCells: [(bucket: UInt32, cell: UInt32)] = []

    package init(_ grouping: Grouping) {
        self.grouping = grouping
        values = grouping.attributes.map { _ in ValueGroups() }
        table = SumTable(hasHistograms: grouping.hasPercentiles)
        _ = table.addGroup()
    }

    /// The memory that it takes. Its encoding is about as large at most.
    package var heldBytes: Int {
        let maps: Int = buckets.capacity * 22 + cells.capacity * 16 + lastCells.capacity * 8
        return values.reduce(table.heldBytes + maps) { $0 + $1.heldBytes }
    }

    // MARK: Adding runs

    /// The group for a value of the grouping's attribute at `index`. Ask only for values that get a run.
    package mutating func group(of value: Span<UInt8>, attribute index: Int) -> Int {
        values[index].group(of: value, in: &table, isLimited: false) ?? Self.ungrouped
    }

    /// Adds a batch of runs. `groups` has for each run in turn its group of each attribute.
    package mutating func add(_ runs: Span<CountedRun>, groups: Span<Int>) {
        let width: Int = values.count
        precondition(groups.count == runs.count * width, "\(groups.count) groups of \(runs.count)")
        runCount += UInt32(runs.count)
        let (hasBuckets, hasCells): (Bool, Bool) = (grouping.buckets != nil, grouping.hasCells)
        if width == 1, !hasBuckets { return table.add(runs, to: groups) }
        for index in 0..<runs.count {
            let run: CountedRun = runs[index]
            let start: Int64 = run.start
            var bucket: Int = Self.ungrouped
            if hasBuckets, start != .min {
                if !lastBucket.microseconds.contains(start) { findBucket(at: run.startedAt) }
                bucket = lastBucket.group
            }
            if bucket != Self.ungrouped || width == 0 { table.add(run, to: bucket) }
            for attribute in 0..<width {
                let group: Int = groups[index &* width &+ attribute]
                table.add(run, to: group)
                guard hasCells, bucket != Self.ungrouped else { continue }
                let cell: Int = cachedCell(of: group, in: bucket)
                table.add(run, to: cell)
            }
        }
    }

    @inline(never)
    private mutating func findBucket(at time: Timestamp) {
        guard let found = grouping.buckets?.bucket(at: time) else { return }
        let group: Int = group(ofBucket: found.key)
        lastBucket = (found.microseconds, group)
    }

    private mutating func group(ofBucket key: TimeBuckets.Key) -> Int {
        if let known = buckets[key] { return known }
        let group: Int = table.addGroup()
        buckets[key] = group
        bucketKeys =
            min(bucketKeys?.lowerBound ?? key, key)...max(bucketKeys?.upperBound ?? key, key)
        return group
    }

    @inline(__always)
    private mutating func cachedCell(of value: Int, in bucket: Int) -> Int {
        while lastCells.count <= value { lastCells.append((0, 0)) }
        if Int(lastCells[value].bucket) != bucket {
            let cell: Int = cell(of: value, in: bucket)
            lastCells[value] = (UInt32(bucket), UInt32(cell))
        }
        return Int(lastCells[value].cell)
    }

    @inline(never)
    private mutating func cell(of value: Int, in bucket: Int) -> Int {
        let cell = Cell(value: UInt32(value), bucket: UInt32(bucket))
        if let known = cells[cell] { return Int(known) }
        let group: Int = table.addGroup()
        cells[cell] = UInt32(group)
        return group
    }

    // MARK: Reading

    package var cellCount: Int { cells.count }

    /// Maps each group in `values` to the groups of its cells, keyed by bucket.
    package func cells(of values: [Int]) -> [Int: [TimeBuckets.Key: Int]] {
        var found: [Int: [TimeBuckets.Key: Int]] = [:]
        for value in values { found[value] = [:] }
        var keys: [Int: TimeBuckets.Key] = [:]
        for (key, group) in buckets { keys[group] = key }
        for (cell, group) in cells {
            guard let key = keys[Int(cell.bucket)] else { continue }
            found[Int(cell.value)]?[key] = Int(group)
        }
        return found
    }

    /// A table whose group 0 has all runs. It costs a pass over the values or buckets.
    package func total() -> SumTable {
        let parts: [Int] =
            values.first.map { first in (0..<first.count).map(first.group(at:)) }
            ?? Array(buckets.values)
        var total = SumTable(hasHistograms: grouping.hasPercentiles)
        let all: Int = total.addGroup()
        var budget: UInt32 = runCount
        var bytes: [UInt8] = []
        for group in parts + [Self.ungrouped] {
            bytes.removeAll(keepingCapacity: true)
            table.append(group, to: &bytes)
            var cursor = ByteCursor(0..<bytes.count)
            do throws(ByteDefect) {
                try total.merge(
                    into: all, budget: &budget, &cursor,
                    bytes.span)
            } catch {
                preconditionFailure("group \(group) of \(runCount) runs: \(error)")
            }
        }
        return total
    }

    // MARK: On the wire

    package func append(to bytes: inout [UInt8]) {
        bytes.reserveCapacity(bytes.count + heldBytes)
        if !grouping.hasPercentiles { bytes.append(littleEndian: Self.unbinnedMark) }
        bytes.append(littleEndian: runCount)
        table.append(Self.ungrouped, to: &bytes)
        // Cells name their value and their bucket by the order in which those are written.
        var ordinals = [UInt32](repeating: 0, count: table.count)
        var written: UInt32 = 0
        for attribute in values {
            bytes.append(littleEndian: UInt32(attribute.count))
            for index in 0..<attribute.count {
                let value: ArraySlice<UInt8> = attribute.value(at: index)
                bytes.append(littleEndian: UInt32(value.count))
                bytes.append(contentsOf: value)
                table.append(attribute.group(at: index), to: &bytes)
                ordinals[attribute.group(at: index)] = written
                written += 1
            }
        }
        bytes.append(littleEndian: UInt32(buckets.count))
        for (ordinal, bucket) in buckets.sorted(by: { $0.key < $1.key }).enumerated() {
            bytes.append(littleEndian: Int64(bucket.key))
            table.append(bucket.value, to: &bytes)
            ordinals[bucket.value] = UInt32(ordinal)
        }
        bytes.append(littleEndian: UInt32(cells.count))
        for (cell, group) in cells.sorted(by: { $0.value < $1.value }) {
            bytes.append(littleEndian: ordinals[Int(cell.value)])
            bytes.append(littleEndian: ordinals[Int(cell.bucket)])
            table.append(Int(group), to: &bytes)
        }
    }

    /// Adds an encoded aggregate of the same grouping. After a defect the figures are meaningless. It
    /// is one if both together have 2³² runs or more.
    package mutating func merge(_ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(0..<bytes.count)
        if !grouping.hasPercentiles, try cursor.integer(bytes, as: UInt32.self) != Self.unbinnedMark
        {
            throw ByteDefect(offset: 0)
        }
        let added = try cursor.integer(bytes, as: UInt32.self)
        guard added <= .max - runCount else { throw ByteDefect(offset: 0) }
        runCount += added
        var grouped: UInt32 = added
        try table.merge(into: Self.ungrouped, budget: &grouped, &cursor, bytes)
        var valueGroups: [(attribute: Int, group: Int?)] = []
        for attribute in values.indices {
            var budget: UInt32 = grouped
            for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
                let range: Range<Int> = try cursor.counted(bytes)
                let group: Int? = values[attribute].group(
                    of: bytes.extracting(range), in: &table, isLimited: true)
                let fallback: Int? = attribute == 0 ? Self.ungrouped : nil
                try table.merge(
                    into: group ?? fallback, budget: &budget, &cursor, bytes)
                valueGroups.append((attribute, group))
            }
        }
        var bucketGroups: [Int] = []
        var budget: UInt32 = grouped
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let key = Int(try cursor.integer(bytes, as: Int64.self))
            guard TimeBuckets.keys.contains(key) else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            let group: Int = group(ofBucket: key)
            try table.merge(into: group, budget: &budget, &cursor, bytes)
            bucketGroups.append(group)
        }
        var budgets: [UInt32] = values.map { _ in grouped }
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            let value = Int(try cursor.integer(bytes, as: UInt32.self))
            let bucket = Int(try cursor.integer(bytes, as: UInt32.self))
            guard value < valueGroups.count, bucket < bucketGroups.count else {
                throw ByteDefect(offset: cursor.offset - 8)
            }
            let (attribute, owner): (Int, Int?) = valueGroups[value]
            let group: Int? = owner.map { cell(of: $0, in: bucketGroups[bucket]) }
            try table.merge(
                into: group, budget: &budgets[attribute], &cursor, bytes)
        }
        try cursor.finish()
    }
}
