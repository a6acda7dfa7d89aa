import Bytes
package import Records

// Invariants:
// - a run is listed if it started in the period of its series, counted if it started earlier, and otherwise ignored
// - series are encoded in the order of their first listed or counted runs, and runs in the order in which they came

/// Collects the runs of a slice in the form `runs`. `RunSeries` reads its encoding.
package struct RunTable: Sendable {
    private struct Series {
        /// The name's byte range in `names`.
        let name: Range<Int>
        /// The first and the last start that is listed.
        let first: Int64
        let last: Int64
        var listedCount: Int = 0
        var earlierCount: UInt32 = 0
        var lastEarlierStart: Int64 = .min
    }

    /// The name of a series has the values of these attributes, each after its length in 4 bytes.
    package static let attributes: [AttributeValue.Attribute] = [
        .application, .fileName, .scriptName, .hostName,
    ]
    /// The index of every series that the selection leaves out.
    package static let unwanted: Int32 = -1

    private let seed: RevisionKey.Seed
    private let since: Int64
    private var periods: [RevisionKey: Range<Timestamp>] = [:]
    private var indexes: [RevisionKey: Int32] = [:]
    private var series: [Series] = []
    /// The series that have a run.
    private var order: [Int32] = []
    private var names: [UInt8] = []
    private var runs: [CountedRun] = []
    /// The series of each of `runs`.
    private var owners: [Int32] = []

    package init(_ selection: RunSelection) {
        seed = RevisionKey.Seed(selection.seed)
        since = selection.since.microseconds
        for period in selection.periods { periods[period.series] = period.starts }
    }

    /// The size of its encoding at most.
    package var byteCount: Int {
        4 + names.count + series.count * RunSeries.headBytes + runs.count * RunSeries.runBytes
    }

    /// The index of the series with this name, or `unwanted`.
    package mutating func index(ofSeries name: Span<UInt8>) -> Int32 {
        let key = RevisionKey(name, 0..<name.count, seed: seed)
        var (first, last): (Int64, Int64) = (since, .max)
        if !periods.isEmpty {
            guard let starts = periods[key], starts.upperBound > .absent else {
                return Self.unwanted
            }
            (first, last) = (starts.lowerBound.microseconds, starts.upperBound.microseconds - 1)
        }
        if let known = indexes[key] { return known }
        let index = Int32(series.count)
        indexes[key] = index
        series.append(
            Series(name: names.count..<names.count + name.count, first: first, last: last))
        names.append(name)
        return index
    }

    /// Adds a batch of runs. `indexes` has the series of each.
    package mutating func add(_ batch: Span<CountedRun>, series indexes: Span<Int32>) {
        for offset in 0..<batch.count where indexes[offset] >= 0 {
            let (start, index): (Int64, Int) = (batch[offset].start, Int(indexes[offset]))
            guard start <= series[index].last else { continue }
            if series[index].listedCount == 0, series[index].earlierCount == 0 {
                order.append(indexes[offset])
            }
            if start >= series[index].first {
                series[index].listedCount += 1
                runs.append(batch[offset])
                owners.append(indexes[offset])
            } else {
                series[index].earlierCount &+= 1
                series[index].lastEarlierStart = max(series[index].lastEarlierStart, start)
            }
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.reserveCapacity(bytes.count + byteCount)
        bytes.append(littleEndian: UInt32(order.count))
        // Where the next run of each series goes.
        var offsets = [Int](repeating: 0, count: series.count)
        for index in order {
            let one: Series = series[Int(index)]
            bytes.append(littleEndian: UInt32(one.name.count))
            bytes.append(contentsOf: names[one.name])
            bytes.append(littleEndian: one.earlierCount)
            bytes.append(littleEndian: one.lastEarlierStart)
            bytes.append(littleEndian: UInt32(one.listedCount))
            offsets[Int(index)] = bytes.count
            bytes.append(contentsOf: repeatElement(0, count: one.listedCount * RunSeries.runBytes))
        }
        for index in runs.indices {
            let (run, offset): (CountedRun, Int) = (runs[index], offsets[Int(owners[index])])
            bytes.put(littleEndian: run.sequenceNumber << 1 | (run.isFailed ? 1 : 0), at: offset)
            bytes.put(littleEndian: run.start, at: offset + 8)
            bytes.put(littleEndian: run.duration, at: offset + 16)
            offsets[Int(owners[index])] = offset + RunSeries.runBytes
        }
    }
}
