import Bytes
import Crypto
import JSON
import Monitoring
import Records

/// One revision of an event that pings write.
struct PingedRun: Sendable {
    static let fileName: [UInt8] = RetriedStart.fileName
    /// The `updated_in` of its revisions.
    private static let writer: [UInt8] = Array("daybook ping".utf8)

    private let uniqueID: [UInt8]
    private var file: [UInt8] = PingedRun.fileName
    /// 0 before it is stored.
    private(set) var revision: Revision = .zero
    let startedAt: Timestamp
    private var stoppedAt: Timestamp = .absent
    /// Whether a ping wrote it, and it has no stop.
    private(set) var isOpen: Bool = true
    /// The elements of the array, as JSON.
    private var notes: [[UInt8]] = []

    private init(_ uniqueID: [UInt8], startedAt: Timestamp) {
        self.uniqueID = uniqueID
        self.startedAt = startedAt
    }

    /// Keeps the newest notes that leave room for another. The others stay in earlier revisions.
    init(_ record: RecordView, in bytes: Span<UInt8>) {
        self.init(bytes.copy(record.uniqueID), startedAt: record.startedAt)
        revision = record.revision
        isOpen = record.stopTime == nil && bytes.copy(record.updatedIn ?? 0..<0) == Self.writer
        let json = bytes.copy(record.notes ?? 0..<0)
        var document = JSONDocument()
        guard isOpen, (try? document.parse(json.span)) != nil,
            document.kind(document.root) == .array
        else { return }
        var next = document.firstChild(of: document.root)
        while let note = next {
            if json.count - document[note].range.lowerBound <= GatewayLimits.pingNotesBytes {
                notes.append(Array(json[document[note].range]))
            }
            next = document.next(after: note, in: document.root)
        }
    }

    /// The run that `ping` stores, given the run that its `rid` names or else the one found for its
    /// job. nil for a repeat, which stores nothing.
    static func after(_ ping: Ping, found: PingedRun?) -> PingedRun? {
        let open = found?.isOpen == true ? found : nil
        let new = PingedRun(ping.runID ?? ping.randomID, startedAt: ping.time)
        let isKnown = ping.runID != nil && found != nil
        var run: PingedRun
        switch ping.path.signal {
        case .start:
            guard !isKnown else { return nil }
            run = new
        case .log:
            run = open ?? PingedRun(ping.randomID, startedAt: ping.time)
            if open == nil { (run.file, run.stoppedAt) = (LooseNote.fileName, ping.time) }
        case .success, .failure, .exit:
            guard open != nil || !isKnown else { return nil }
            run = open ?? new
            // Another gateway's clock may have timed the start.
            run.stoppedAt = max(ping.time, run.startedAt)
        }
        if let note = ping.note { run.notes.append(note) }
        return run
    }

    /// Its stored record.
    func record(of ping: Ping, by key: Credential, hash: SHA256) -> [UInt8] {
        var values: [UInt8] = []
        func put(_ bytes: [UInt8]) -> Range<Int> {
            values += bytes
            return (values.count - bytes.count)..<values.count
        }
        var event = EventParameters()
        (event.uniqueID, event.scriptName) = (put(uniqueID), put(ping.path.slug))
        (event.hostName, event.fileName) = (put(ping.host), put(file))
        (event.startedAt, event.stoppedAt) = (startedAt, stoppedAt)
        event.startTime = put(Array(RFC3339.text(startedAt).utf8))
        if stoppedAt != .absent { event.stopTime = put(Array(RFC3339.text(stoppedAt).utf8)) }
        event.updatedIn = put(Self.writer)
        var json = Array("[".utf8)
        json += notes.joined(separator: ",".utf8)
        json += "]".utf8
        var document = JSONDocument()
        if !notes.isEmpty, (try? document.parse(json.span)) != nil {
            var canonical: [UInt8] = []
            document.appendCanonical(document.root, from: json.span, to: &canonical)
            (event.notes, event.canonicalNotes) = (put(json), put(canonical))
        }
        var record: [UInt8] = []
        RecordEncoder.append(
            event, values: values, application: key.applicationBytes, writtenBy: key.writtenBy,
            hash: hash, to: &record)
        return record
    }
}
