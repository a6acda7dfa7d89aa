import Bytes
import Crypto
import Monitoring
import PeerWire
import Records

/// Answers the questions of readers from a list of runs, whose indexes are their sequences.
struct ListedLog {
    struct Run {
        var script: String = "s"
        var host: String = "h"
        var start: Int64
        var notes: String?

        var record: [UInt8] {
            var parameters = EventParameters()
            var values: [UInt8] = []
            func add(_ text: String) -> Range<Int> {
                defer { values += text.utf8 }
                return values.count..<values.count + text.utf8.count
            }
            parameters.uniqueID = add("id \(start)")
            parameters.scriptName = add(script)
            parameters.hostName = add(host)
            parameters.fileName = add("file")
            parameters.startTime = add("start")
            parameters.startedAt = Timestamp(microseconds: start)
            parameters.notes = notes.map(add)
            parameters.canonicalNotes = parameters.notes
            var record: [UInt8] = []
            RecordEncoder.append(
                parameters, values: values, application: Array("app".utf8), writtenBy: [],
                hash: SHA256(), to: &record)
            return record
        }
    }

    var runs: [Run]
    /// Sequences after which a slice ends.
    var sliceLength: Int = 500
    /// The number of runs that the slices have carried.
    private(set) var listedCount: Int = 0
    private(set) var recordCount: Int = 0

    init(_ runs: [Run]) { self.runs = runs }

    var end: Sequence { Sequence(UInt64(runs.count)) }

    mutating func finish(_ reader: HistoryReader) -> HistoryReader {
        var reader: HistoryReader = reader
        while !reader.isOver { reader.take(slice(for: reader.question(EventFilter())), end: end) }
        return reader
    }

    mutating func slice(for request: SliceRequest) -> Slice {
        var slice = Slice(head: RowsHead(id: 0, outcome: .found))
        slice.head.end = end
        let until: Sequence = max(min(request.until ?? end, end), request.from)
        guard request.form == .runs else {
            let named: [Sequence] = request.named.filter { $0 < until }
            slice.head.next = named.count > sliceLength ? named[sliceLength] : until
            for sequence in named.prefix(sliceLength) {
                slice.places.append(EventPlace(sequence: sequence, startedAt: .absent))
                slice.rows += runs[Int(sequence.value)].record
                recordCount += 1
            }
            return slice
        }
        let first: Int = max(Int(until.value) - sliceLength, Int(request.from.value))
        slice.head.next = Sequence(UInt64(first))
        var table = RunTable(request.runs)
        for index in (first..<Int(until.value)).reversed()
        where matches(runs[index], request.filter) {
            var name: [UInt8] = []
            for value in ["app", "file", runs[index].script, runs[index].host] {
                name.append(counted: value)
            }
            let series: [Int32] = [table.index(ofSeries: name.span)]
            let batch: [CountedRun] = [
                CountedRun(
                    sequenceNumber: UInt64(index), start: runs[index].start, duration: 1,
                    isFailed: false)
            ]
            table.add(batch.span, series: series.span)
        }
        var rows: [UInt8] = []
        table.append(to: &rows)
        let parts: [RunSeries] = (try? RunSeries.list(rows.span, seed: 0)) ?? []
        listedCount += parts.reduce(0) { $0 + $1.runs.count }
        slice.rows = rows
        return slice
    }

    private func matches(_ run: Run, _ filter: EventFilter) -> Bool {
        let start = Timestamp(microseconds: run.start)
        guard start >= filter.since ?? .absent, filter.untilTime.map({ start < $0 }) ?? true else {
            return false
        }
        return filter.search?.isFound(in: Array((run.notes ?? "").utf8)) ?? true
    }
}
