import Bytes
import Crypto
import Testing

@testable import Ledger
@testable import Records

struct LatestPingsTests {
    private func entry(
        _ id: String, script: String, file: String = "ping", isOpen: Bool, _ log: inout TestLog
    ) -> Entry {
        var values: [UInt8] = []
        func add(_ text: String) -> Range<Int> {
            defer { values += text.utf8 }
            return values.count..<values.count + text.utf8.count
        }
        var event = EventParameters()
        (event.uniqueID, event.scriptName) = (add(id), add(script))
        (event.hostName, event.fileName) = (add("web1"), add(file))
        event.startedAt = Timestamp(microseconds: 0)
        if !isOpen { (event.stopTime, event.stoppedAt) = (add("stop"), event.startedAt) }
        var record: [UInt8] = []
        RecordEncoder.append(
            event, values: values, application: Array("planox2".utf8), writtenBy: Array("w".utf8),
            hash: SHA256(), to: &record)
        record.put(
            littleEndian: Revision(1).value,
            at: RecordLayout.canonicalOffset + RecordLayout.revisionOffset)
        return log.entry(.events, record, recordCount: 1)
    }

    private func end(
        _ script: String, file: String = "ping", _ state: EventFilter.State, _ ledger: Ledger
    ) -> UInt64 {
        var filter = EventFilter()
        (filter.scriptName, filter.hostName) = (Array(script.utf8), Array("web1".utf8))
        (filter.fileName, filter.state) = (Array(file.utf8), state)
        return ledger.endOfMatches(filter).value
    }

    @Test func `a search for pings skips only applied events that cannot match`() throws {
        var (ledger, log) = try TestLog.begin()
        try ledger.apply(entry("1", script: "a", isOpen: true, &log))
        try ledger.apply(entry("2", script: "a", isOpen: false, &log))
        try ledger.apply(entry("3", script: "a", file: "pong", isOpen: true, &log))
        #expect(end("a", .running, ledger) == 1 && end("a", .any, ledger) == 2)
        #expect(end("b", .any, ledger) == 0 && end("a", file: "pong", .any, ledger) == 3)
        // Nothing is known of an entry that was not applied.
        ledger.advance(past: entry("4", script: "b", isOpen: true, &log).header)
        #expect(end("b", .running, ledger) == 4)
        try ledger.apply(entry("5", script: "c", isOpen: false, &log))
        #expect(end("b", .running, ledger) == 4 && end("c", .any, ledger) == 5)
    }
}
