import Bytes
import JSON
import PeerWire
import Records
import Testing

@testable import ExportFormat
@testable import Gateway

/// Files of events, as spreadsheets and programs read them.
@Suite struct EventExportTests {
    private static let row =
        #"{"unique_id":"CASE-a1","script_name":"Übung \"eins\"","host_name":"fms-01","#
        + #""file_name":"=A1","start_time":"2026-11-24T03:11:25-07:00","#
        + #""notes":["\u00fc\n",{"sequence":7}],"start_time_utc":"2026-11-24T10:11:25.000000Z","#
        + #""sequence":12,"revision":2,"recorded_at":"2026-11-24T10:12:25.410321Z","#
        + #""leaf_hash":"00","application":"planox2","written_by":"00112233445566aa"}"#
    private static let gone =
        #"{"erased":true,"sequence":13,"recorded_at":"2026-11-24T10:12:26.000000Z","leaf_hash":"01"}"#

    private func file(
        _ rows: [String], _ format: EventExport.Format, ofAdministration: Bool = false,
        rowLimit: UInt64? = nil
    ) -> String {
        var export = EventExport(
            format, ofAdministration: ofAdministration, rowLimit: rowLimit)
        var text: [UInt8] = []
        for row in rows { export.append(Array((row + "\n").utf8).span, to: &text) }
        export.finish(&text)
        return String(decoding: text, as: UTF8.self)
    }

    @Test func `a table has a mark, names, one line an event, and an end`() {
        #expect(
            file([Self.row, Self.gone], .csv)
                == "\u{FEFF}sequence,revision,recorded_at_utc,application,script_name,host_name,"
                + "file_name,start_time,start_time_utc,stop_time,stop_time_utc,duration_seconds,"
                + "unique_id,updated_in,written_by,written_by_name,notes,notes_cut,removed,leaf_hash"
                + "\r\n12,2,2026-11-24 10:12:25.410,\"planox2\",\"Übung \"\"eins\"\"\",\"fms-01\","
                + "\"'=A1\",\"2026-11-24T03:11:25-07:00\",2026-11-24 10:11:25.000,,,,\"CASE-a1\",,"
                + "\"00112233445566aa\",,\"[\"\"ü\\n\"\",{\"\"sequence\"\":7}]\",,,\"00\""
                + "\r\n13,,2026-11-24 10:12:26.000,,,,,,,,,,,,,,,,erased,\"01\""
                + "\r\n\"End of the export: 2 rows, sequences 12 to 13; texts changed for "
                + "spreadsheets: 1, of these cut: 0\",,,,,,,,,,,,,,,,,,,\r\n")
    }

    @Test func `lines and JSON hold the rows as they are, and an end`() throws {
        let end = #"{"rows":2,"first_sequence":12,"last_sequence":13}"#
        #expect(
            file([Self.row, Self.gone], .ndjson)
                == "\(Self.row)\n\(Self.gone)\n{\"export\":\(end)}\n")
        let whole = file([Self.row, Self.gone], .json)
        #expect(whole == "{\"events\":[\n\(Self.row),\n\(Self.gone)\n],\"export\":\(end)}\n")
        var document = JSONDocument()
        for text in [whole, file([], .json)] { try document.parse(Array(text.utf8).span) }
        #expect(file([], .ndjson) == "{\"export\":{\"rows\":0}}\n")
    }

    @Test func `a file that is full says where the next one begins`() {
        var export = EventExport(.csv, ofAdministration: false, rowLimit: 1)
        let rows = Array("\(Self.row)\n\(Self.gone)\n".utf8)
        var text: [UInt8] = []
        let taken = export.append(rows.span, to: &text)
        #expect(taken == Self.row.utf8.count + 1 && export.next == 13)
        #expect(
            export.summary
                == "To be continued: 1 row, sequences 12 to 12; texts changed for spreadsheets: 1, "
                + "of these cut: 0; the next file begins with from=13")
        var next = export.following
        let rest = next.append(rows.span.extracting(taken..<rows.count), to: &text)
        #expect(rest == Self.gone.utf8.count + 1 && next.next == nil && next.rowCount == 1)
    }

    @Test func `a row that cannot be read is there all the same`() {
        let deep = String(repeating: "[", count: 70) + String(repeating: "]", count: 70)
        let text = file(["{\"notes\":\(deep),\"sequence\":3}"], .csv)
        #expect(text.contains("\"{\"\"notes\"\":\(deep),\"\"sequence\"\":3}\",,"))
    }

    @Test func `administrative events have columns of their own`() {
        let row =
            #"{"action":"tokens/create","subject":"01","details":{"a":1},"sequence":7,"#
            + #""revision":1,"recorded_at":"2026-11-24T10:12:25.410321Z","leaf_hash":"00","#
            + #""application":"","written_by":"0a"}"#
        #expect(
            file([row], .csv, ofAdministration: true).contains(
                "\r\n7,2026-11-24 10:12:25.410,\"tokens/create\",\"01\",\"{\"\"a\"\":1}\",,\"\","
                    + "\"0a\",,\"00\"\r\n"))
    }

    // MARK: Cells

    private func cell(_ text: String) -> (text: String, isCut: Bool, cells: SheetCells) {
        var cells = SheetCells(guardsInnerSigns: true)
        var output: [UInt8] = []
        let isCut = cells.append(text: Array(text.utf8), to: &output)
        return (String(decoding: output, as: UTF8.self), isCut, cells)
    }

    @Test(arguments: [
        ("=1+1", "'=1+1"), ("+49 40", "'+49 40"), ("-x", "'-x"), ("@SUM(A1)", "'@SUM(A1)"),
        ("\t=1", "'\t'=1"), ("\r=1", "'\n'=1"), ("\n=1", "'\n'=1"), ("\0=1", "' =1"),
        ("\u{FF1D}1", "'\u{FF1D}1"), ("\u{FF0B}1", "'\u{FF0B}1"), ("\u{FF0D}1", "'\u{FF0D}1"),
        ("\u{FF20}1", "'\u{FF20}1"), ("a\r\nb\rc", "a\nb\nc"), (" =1", " '=1"),
        ("a;=1;+1;-1;@1", "a;'=1;'+1;'-1;'@1"), ("a; \"=1", "a; \"\"'=1"), ("a;\u{1}=1", "a; '=1"),
        ("a\t\u{A0}\u{FF1D}1", "a\t\u{A0}'\u{FF1D}1"), ("=1;;=1", "'=1;;'=1"),
    ])
    func `what a spreadsheet would calculate or change is defused and counted`(
        sent: String, written: String
    ) {
        let found = cell(sent)
        #expect(found.text == "\"\(written)\"")
        #expect(found.cells.changedCount == 1 && found.cells.cutCount == 0)
    }

    @Test(arguments: ["", "a=1", "\u{FF21}", "a\nb", "00123", "日本語 🙂", "a,=1", "a; b-c;", "a;'=1"])
    func `other texts stay as they are`(text: String) {
        let found = cell(text)
        #expect(found.text == "\"\(text)\"" && found.cells.changedCount == 0)
    }

    @Test(arguments: [
        "\"", "\"\"", ";=", "\r", "\u{1}", " =", "=", "\u{A0}-", "\u{FF1D}", "ü", "!",
    ])
    func `a text that is written unchanged is one that the full check leaves`(part: String) {
        var unchangedCount: Int = 0
        for offset in 0...20 {
            let text: String =
                String(repeating: "a", count: offset) + part
                + String(repeating: "b", count: 20 - offset)
            let bytes: [UInt8] = Array(text.utf8)
            var output: [UInt8] = [0x2C]
            let isUnchanged: Bool = SheetCells.appendUnchanged(bytes.span, to: &output)
            let expected: String = isUnchanged ? "," + cell(text).text : ","
            #expect(output == Array(expected.utf8))
            if isUnchanged { unchangedCount += 1 }
        }
        #expect(unchangedCount >= 20 || [";=", "\r", "\u{1}"].contains(part))
    }

    @Test func `a cell is cut in front of a character, as Excel counts them`() {
        let limit = SheetCells.characterLimit
        let whole = String(repeating: "ü", count: limit)
        #expect(cell(whole).text == "\"\(whole)\"" && !cell(whole).isCut)
        let long = cell(whole + "x")
        #expect(long.text == "\"\(whole)\"" && long.isCut && long.cells.cutCount == 1)
        // A smiley has two places, of which one alone is left.
        let odd = String(repeating: "a", count: limit - 1)
        #expect(cell(odd + "🙂").text == "\"\(odd)\"")
    }

    @Test func `apostrophes count towards the limit of a cell`() {
        let found = cell(String(repeating: ";=", count: SheetCells.characterLimit / 2))
        #expect(found.isCut && found.text.count == SheetCells.characterLimit + 2)
    }

    @Test func `indented JSON stays JSON`() {
        let row: String = "{\"notes\":[\t\t-1,\t\"-a\",\t\";=b\"],\"sequence\":3}"
        #expect(file([row], .csv).contains(#","[  -1, ""-a"", "";'=b""]","#))
    }

    @Test func `the table of a tar guards only the start of a text`() {
        let row: [UInt8] = Array(#"{"script_name":"=a;=1","host_name":" =1","sequence":3}"#.utf8)
        let line: [UInt8] = row + [0x0A]
        let table: [UInt8] = ProofArchive.table(of: line.span, ofAdministration: false)
        #expect(String(decoding: table, as: UTF8.self).contains(#","'=a;=1"," =1","#))
    }

    // MARK: What is asked for

    private func admit(
        _ query: String, as reader: String = TestGateway.application.text
    ) -> RequestPlan {
        var gateway = TestGateway()
        return gateway.admit(.get("/v1/export?" + query, bearer: reader)).admission
    }

    @Test func `an export is put on record before it begins`() throws {
        guard case .command(let look) = admit("unique_id=i-1&host_name=fms-01&format=json"),
            case .readLog(let replay as ReplayPlan) = look.then
        else {
            Issue.record("no export")
            return
        }
        #expect(look.command.change == .look(at: Array("i-1".utf8)))
        let record = String(decoding: look.record, as: UTF8.self)
        #expect(record.contains("events/export") && record.contains("fms-01"))
        // The record outlives the event's erasure.
        #expect(!record.contains("i-1"))
        #expect(replay.slice.filter.uniqueID == Array("i-1".utf8) && !replay.follow)
    }

    @Test(arguments: [
        ("format=xlsx", "format"), ("revisions=2", "revisions"), ("resource=all", "resource"),
        ("recorded_since=soon", "recorded_since"), ("from=-1", "from"),
        ("format=tar&revisions=history", "revisions"), ("format=tar&count_from=0", "count_from"),
        ("format=tar&include_removed=true", "include_removed"), ("count_from=x", "count_from"),
    ])
    func `what cannot be exported is refused by its name`(query: String, name: String) {
        guard case .respond(let answer) = admit(query, as: TestGateway.administrator.text) else {
            Issue.record("admitted")
            return
        }
        #expect(answer.status == 400)
        #expect(String(decoding: answer.body, as: UTF8.self).contains("\"\(name)\""))
    }

    @Test func `whoever may not export gets nothing`() {
        guard case .respond(let answer) = admit("", as: TestGateway.creator.text) else {
            Issue.record("admitted")
            return
        }
        #expect(answer.status == 403)
    }
}
