import Bytes
import Crypto
import Ledger
import PeerWire
import Records
import Testing

@testable import Delivery
@testable import ExportFormat
@testable import Gateway

/// Values from files and frames at the ends of their types.
@Suite struct ExtremeValuesTests {
    private func table(_ lines: String) -> String {
        let bytes = Array(lines.utf8)
        let table = ProofArchive.table(of: bytes.span, ofAdministration: false)
        return String(decoding: table, as: UTF8.self)
    }

    @Test func `the last line of an archive may lack its line feed`() {
        let line = "{\"unique_id\":\"a\",\"sequence\":7}"
        #expect(table(line) == table(line + "\n"))
    }

    @Test func `a time in an archive that is no string is written as text`() {
        let cells = table("{\"revision\":3,\"recorded_at\":1,\"sequence\":7}\n")
        #expect(cells.contains("7,3,\"1\","))
    }

    @Test func `an alert trial refuses an application that no record can hold`() throws {
        var trial = AlertTrial(.none)
        let line = """
            {"unique_id":"a","script_name":"s","host_name":"h","file_name":"f",\
            "start_time":"2026-01-01T00:00:00Z",\
            "application":"\(String(repeating: "a", count: 70_000))"}
            """
        let refusal = #expect(throws: Refusal.self) { try trial.matches(Array(line.utf8)) }
        #expect(refusal?.faults.map(\.parameter) == ["application"])
    }

    @Test func `a time outside the years 0 to 9999 is written as the nearest one inside`() {
        #expect(RFC3339.text(.absent) == "0000-01-01T00:00:00.000000Z")
        #expect(RFC3339.text(Timestamp(microseconds: .max)) == "9999-12-31T23:59:59.999999Z")
    }

    @Test func `notes that are no UTF-8 are shortened to nothing`() throws {
        let values = [0x61] + [UInt8](repeating: 0x80, count: 100)
        var parameters = EventParameters()
        parameters.uniqueID = 0..<1
        parameters.notes = 1..<values.count
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: [], writtenBy: [], hash: SHA256(),
            to: &record)
        let view = try RecordView(decoding: record.span, at: 0, end: record.count)
        var leaf = Leaf(hash: SHA256())
        var row: [UInt8] = []
        EventRow.append(
            view, in: record.span, sequence: .zero, recordedAt: Timestamp(microseconds: 0),
            leaf: &leaf, noteBytes: 10, to: &row)
        #expect(String(decoding: row, as: UTF8.self).contains("\"notes_short\":\"\""))
    }

    @Test func `the count of attempts to send mail stops at its greatest value`() throws {
        var directory = Directory()
        let time = Timestamp(microseconds: 1)
        let changes: [MailChange] = [
            .owe([MailOrder(recipient: "a@example.com", subject: .welcome(UserID(1)))]),
            .reports([.failed(1, attempt: .max, reason: "r")]),
        ]
        for change in changes { _ = directory.apply(.directory(.mail(change)), at: time) }
        let mail = try #require(directory.mail.owed.first)
        #expect(MailFailure(.passing, "r").report(mail) == .failed(1, attempt: .max, reason: "r"))
    }
}
