import Bytes
import Testing

@testable import EventFiles

struct ExportFileTests {
    private static let header: String =
        "\u{FEFF}sequence,revision,recorded_at_utc,script_name,host_name,file_name,start_time,"
        + "unique_id,notes,notes_cut,removed,leaf_hash,outcome\r\n"

    private func row(_ id: String, notes: String = "", cut: String = "", removed: String = "")
        -> String
    {
        "7,1,2026-11-24," + table([["s", "h", "f", "t", id, notes, cut, removed, "ab", "ok"]])
    }

    private func closing(_ text: String) -> String { "\"End of the export: \(text)\",,,\r\n" }

    @Test func `guards, removed rows and the closing row are no content`() throws {
        let rows: String =
            row("'-007", notes: #"["a; '=1","it's -2"]"#) + row("", removed: "erased")
            + row("'tis") + row("1.23457E+11")
        let text: String =
            Self.header + rows
            + closing("4 rows; texts changed for spreadsheets: 2, of these cut: 0")
        let file = try ImportedFile(text)
        #expect(file.ids == ["-007", "'tis", "1.23457E+11"])
        #expect(file.events[0]["notes"] == #"["a; =1","it's -2"]"#)
        #expect(file.faults == [] && file.unknown == [] && file.altered == nil)
        #expect(file.warnings.map { $0.prefix(15) } == ["1 row of erased"])
        let joined = try ImportedFile(text + text)
        #expect(joined.ids == file.ids + file.ids && joined.warnings.count == 1)
    }

    @Test func `an export is known after its columns were moved and renamed`() throws {
        let text: String = """
            Leaf Hash;Unique ID;REVISION;sequence;recorded_at_utc;script_name;host_name;file_name;start_time
            ab;'-007;1;7;t;s;h;f;t
            ;;;End of the export: 1 row, sequences 7 to 7

            """
        let file = try ImportedFile(text)
        #expect(file.ids == ["-007"] && file.faults == [])
    }

    @Test func `another table keeps its apostrophes`() throws {
        let text: String = "unique_id,script_name,host_name,file_name,start_time\n'-007,s,h,f,t\n"
        #expect(try ImportedFile(text).ids == ["'-007"])
    }

    @Test func `an export that is cut anywhere says so, and gives no changed event`() throws {
        let rows: String = row("a", notes: #"["x","y"]"#) + row("b", notes: "[1]")
        let rest: [UInt8] = Array((rows + closing("2 rows")).utf8)
        let whole = try ImportedFile(Self.header + rows + closing("2 rows"))
        #expect(whole.warnings == [])
        // After the closing text only empty cells are missing.
        for count in 0..<(rest.count - 5) {
            let file = try ImportedFile(
                Self.header + String(decoding: rest[..<count], as: UTF8.self))
            #expect(file.warnings.contains { $0.contains("truncated") }, "\(count)")
            #expect(whole.events.starts(with: file.events), "\(count)")
        }
        let shorter = try ImportedFile(Self.header + rows + closing("3 rows"))
        #expect(shorter.warnings == ["the export had 3 rows, but the file has 2"])
    }

    @Test func `texts that cannot be restored are noticed`() throws {
        let changed: String = "1 row; texts changed for spreadsheets: 1, of these cut: "
        for text in [
            row("'-007") + closing("1 row"), row("a b") + closing(changed + "0"),
            row("a", notes: "[\"x", cut: "1") + closing(changed + "1"),
        ] {
            let file = try ImportedFile(Self.header + text)
            #expect(file.altered == AlteredExport(sequence: 7, leafHash: "ab"))
            #expect(file.faults.count == (text.contains("cut: 1") ? 1 : 0))
        }
    }

    @Test func `a resumed export is not compared with its count`() throws {
        let text: String = Self.header + row("a") + row("b") + closing("2 rows")
        let file = try ImportedFile(text, from: ReadFile(text).events[0].next)
        #expect(file.ids == ["b"] && file.warnings == [])
    }

    @Test func `the closing line of JSON is no event`() throws {
        let text: String =
            "{\"export\":{\"rows\":0}}\n{\"unique_id\":\"a\"}\n{\"export\":{\"rows\":1}}"
        for step in [1, 1_000] {
            #expect(try ReadFile(Array(text.utf8), step: step).lines == ["2 {\"unique_id\":\"a\"}"])
        }
    }
}
