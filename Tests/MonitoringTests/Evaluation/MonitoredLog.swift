import Bytes
import Crypto
import PeerWire
import Records

/// A log of stored records that answers the questions of monitors as a node does.
struct MonitoredLog {
    struct Stored {
        let bytes: [UInt8]
        let record: RecordView
        let recordedAt: Timestamp
        /// nil for an administrative event.
        let id: String?
        var isErased: Bool = false
    }

    private(set) var events: [Stored] = []
    private var revisions: [String: UInt32] = [:]
    /// Records of one slice.
    var sliceLimit: Int = 50
    /// Reads of histories that select this script meet damage.
    var damagedScript: String?
    /// The event that reads skip as a gap.
    var unreadable: Int?
    /// Whether events are posted with `alerts=false`.
    var suppressesAlerts: Bool = false
    /// The `updated_in` of events.
    var writer: String?
    var file = "file"

    var end: Sequence { Sequence(UInt64(events.count)) }

    /// A time of the log that is later than all before.
    func time(at wall: Timestamp) -> Timestamp {
        max(wall, events.last?.recordedAt.advanced(byMicroseconds: 1) ?? wall)
    }

    mutating func append(
        id: String, script: String, host: String, start: Timestamp, seconds: Int?, notes: String?,
        at wall: Timestamp
    ) {
        var values: [UInt8] = []
        func add(_ text: String) -> Range<Int> {
            values += text.utf8
            return (values.count - text.utf8.count)..<values.count
        }
        var parameters = EventParameters()
        (parameters.uniqueID, parameters.scriptName) = (add(id), add(script))
        (parameters.hostName, parameters.fileName) = (add(host), add(file))
        (parameters.startTime, parameters.startedAt) = (add("start"), start)
        if let seconds {
            parameters.stopTime = add("stop")
            parameters.stoppedAt = start.advanced(byMicroseconds: seconds * 1_000_000)
        }
        parameters.updatedIn = writer.map(add)
        parameters.notes = notes.map(add)
        parameters.canonicalNotes = parameters.notes
        var bytes: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array("app".utf8), writtenBy: [],
            hash: SHA256(),
            to: &bytes)
        if suppressesAlerts { RecordEncoder.suppressAlerts(at: 0, in: &bytes) }
        revisions[id, default: 0] += 1
        RecordEncoder.decide(
            revision: Revision(revisions[id] ?? 1),
            salts: KeyStream(key: Array(repeating: 1, count: KeyStream.keyByteCount)), at: 0,
            in: &bytes)
        store(bytes, id: id, at: wall)
    }

    mutating func append(action: String, at wall: Timestamp) {
        var bytes: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: action, subject: "", details: Array("{}".utf8), application: "", writtenBy: "",
            to: &bytes)
        store(bytes, id: nil, at: wall)
    }

    private mutating func store(_ bytes: [UInt8], id: String?, at wall: Timestamp) {
        guard let record = try? RecordView(decoding: bytes.span, at: 0, end: bytes.count) else {
            preconditionFailure("a record that cannot be read")
        }
        events.append(Stored(bytes: bytes, record: record, recordedAt: time(at: wall), id: id))
    }

    mutating func remove(_ id: String, action: String, at wall: Timestamp) {
        for offset in events.indices where events[offset].id == id {
            events[offset].isErased = true
        }
        append(action: action, at: wall)
    }

    func slice(for request: SliceRequest) -> Slice {
        let (from, until) = (request.from, min(request.until ?? end, end))
        guard let unreadable, case let lost = Sequence(UInt64(unreadable)), from <= lost,
            lost < until
        else { return intactSlice(for: request) }
        let after = lost.advanced(by: 1)
        var part = request
        if request.isFalling { part.from = after } else { part.until = lost }
        if part.from < min(part.until ?? end, end) { return intactSlice(for: part) }
        var gap = Slice(head: RowsHead(id: 0, outcome: .damaged))
        (gap.head.end, gap.head.next, gap.isGap) = (end, request.isFalling ? lost : after, true)
        return gap
    }

    private func intactSlice(for request: SliceRequest) -> Slice {
        var slice = Slice(head: RowsHead(id: 0, outcome: .found))
        let range: Range<Int> = Int(request.from.value)..<Int(min(request.until ?? end, end).value)
        let filter = CompiledFilter(request.filter)
        let matches: [Int] = range.filter { offset in
            let (event, bytes): (Stored, [UInt8]) = (events[offset], events[offset].bytes)
            return !event.isErased
                && (request.named.isEmpty || request.named.contains(Sequence(UInt64(offset))))
                && filter.accepts(event.record, in: bytes.span, recordedAt: event.recordedAt)
        }
        slice.head.end = end
        slice.head.next = Sequence(UInt64(request.isFalling ? range.lowerBound : range.upperBound))
        if request.form == .runs {
            list(matches, before: request.filter.newestBefore ?? end, in: &slice)
        }
        guard request.form == .records else { return slice }
        let limit: Int = min(sliceLimit, Int(request.matchLimit))
        for offset in request.isFalling ? matches.reversed() : matches {
            guard slice.places.count < limit else {
                slice.head.next = Sequence(UInt64(request.isFalling ? offset + 1 : offset))
                break
            }
            slice.places.append(
                EventPlace(sequence: Sequence(UInt64(offset)), startedAt: events[offset].recordedAt)
            )
            slice.rows += events[offset].bytes
        }
        return slice
    }

    /// Lists all newest revisions, also those before the period that was asked for.
    private func list(_ matches: [Int], before: Sequence, in slice: inout Slice) {
        var newest: [String?: Int] = [:]
        for offset in 0..<Int(min(before, end).value) { newest[events[offset].id] = offset }
        var series: [[UInt8]: [UInt8]] = [:]
        for offset in matches.reversed() where newest[events[offset].id] == offset {
            let (record, bytes): (RecordView, [UInt8]) = (
                events[offset].record, events[offset].bytes
            )
            if Array(bytes[record.scriptName]) == damagedScript.map({ Array($0.utf8) }) {
                slice.head.outcome = .damaged
            }
            var name: [UInt8] = []
            for part in [record.application, record.fileName, record.scriptName, record.hostName] {
                name.append(counted: Array(bytes[part]))
            }
            let isFailed: Bool = EventOutcome(of: record, in: bytes.span) == .failed
            series[name, default: []].append(littleEndian: UInt64(2 * offset + (isFailed ? 1 : 0)))
            series[name, default: []].append(littleEndian: record.startedAt.microseconds)
            series[name, default: []].append(littleEndian: CountedRun.duration(of: record))
        }
        slice.rows.append(littleEndian: UInt32(series.count))
        for (name, runs) in series.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            slice.rows.append(counted: name)
            slice.rows.append(littleEndian: UInt32(0))
            slice.rows.append(littleEndian: Timestamp.absent.microseconds)
            slice.rows.append(littleEndian: UInt32(runs.count / 24))
            slice.rows += runs
        }
    }
}
