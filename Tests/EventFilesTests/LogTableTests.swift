import Bytes
import Records
import Sampling
import Testing

@testable import EventFiles

struct LogTableTests {
    private static let constants: [String] = [
        "--set", "script_name=s", "--set", "host_name=h", "--set", "file_name=f", "--derive-id",
    ]

    /// The notes of one row.
    private func notes(_ names: [String], _ cells: [String], _ flags: [String]) throws -> String? {
        let text: String = table([["start_time"] + names, ["2026-11-24"] + cells])
        return try #require(try ImportedFile(text, Self.constants + flags).events.first)["notes"]
    }

    @Test func `a constant fills only what is missing or empty`() throws {
        let flags: [String] = ["--set", "Host Name=a=b", "--set", "notes={\"a\":1}"]
        let rows: String =
            "unique_id,script_name,file_name,start_time,host_name\n1,s,f,t,\n2,s,f,t,own\n"
        let objects: String = """
            {"host_name":null} {"host_name":""} {} {"host_name":"own","notes":[]}
            """
        #expect(try ImportedFile(rows, flags).events.map { $0["host_name"] } == ["a=b", "own"])
        let events: [[String: String]] = try ImportedFile(objects, flags).events
        #expect(events.map { $0["host_name"] } == ["a=b", "a=b", "a=b", "own"])
        #expect(events.suffix(2).map { $0["notes"] } == ["[{\"a\":1}]", "[]"])
        for text in ["host_name", "host_name=", "=a", "token=a", "unique_id=a", "application=a"] {
            #expect(throws: UnreadableFile.self) { try EventConstant(text) }
        }
    }

    @Test(arguments: ["host_name=File,file_name=File", "host_name=file_name"])
    func `one column serves several parameters`(columns: String) throws {
        let name: String = columns.hasSuffix("File") ? "File" : "file_name"
        let text: String = "unique_id,script_name,\(name),start_time\n1,s,F,t\n"
        let event: [String: String] = try ImportedFile(text, ["--columns", columns]).events[0]
        #expect(event["host_name"] == "F" && event["file_name"] == "F")
    }

    @Test func `several columns are one object in notes, and one column is the notes`() throws {
        let (names, cells): ([String], [String]) = (
            ["Error", "Account", "Text"], ["301", "a", "b"]
        )
        for (flags, expected): ([String], String) in [
            (["--columns", "notes=Error,notes=Account"], #"[{"Error":"301","Account":"a"}]"#),
            (["--columns", "notes=Error,notes=error"], #"["301"]"#),
            (["--columns", "notes=Text,notes.who=Account"], #"["b",{"who":"a"}]"#),
            (["--other-to-notes"], #"[{"Error":"301","Account":"a","Text":"b"}]"#),
            (["--other-to-notes", "--columns", "notes=Text,=Account"], #"["b",{"Error":"301"}]"#),
            (
                ["--other-to-notes", "--columns", "notes=Error,=Text"],
                #"[{"Error":"301","Account":"a"}]"#
            ),
        ] {
            #expect(try notes(names, cells, flags) == expected, "\(flags)")
        }
        let flags: [String] = ["--columns", "start_time,notes.error,", "--other-to-notes"]
        let file = try ImportedFile("t,5,x\n", Self.constants + flags)
        #expect(file.events[0]["notes"] == #"[{"error":"5","column_3":"x"}]"#)
    }

    @Test(arguments: [
        "", "0", " 0 ", "0,00", "0E+00", "-", "FALSE", "No error", "none", "OK", "NULL", "NaN",
        "\\N",
    ])
    func `a row without an error does not have the word`(cell: String) throws {
        let names: [String] = ["Error", "Error Text", "ErrorLog::Rows"]
        #expect(try notes(names, [cell, cell, "0"], ["--other-to-notes"]) == #"[{"Rows":"0"}]"#)
    }

    @Test func `names are those that the outcome knows, and differ`() throws {
        let names: [String] = ["Log::Last Error", "Success", "A", "A", "A (2)", "", "token"]
        #expect(
            try notes(names, ["-1", "0", "1", "2", "3", "4", "secret"], ["--other-to-notes"])
                == #"[{"Last_Error":"-1","Success":false,"A":"1","A (2)":"2","A (2) (2)":"3","#
                + #""column_7":"4"}]"#)
    }

    @Test func `other members of JSON go into notes`() throws {
        let text: String = """
            {"unique_id":"a","error":301,"notes":["x"],"to":{"b":[1]},"none":null}
            {"unique_id":"b","error":0,"notes":[ ],"rows":0}
            {"unique_id":"c","error":"","notes":5,"rows":0}
            """
        let file = try ImportedFile(text, ["--other-to-notes"])
        #expect(
            file.events.map { $0["notes"] } == [
                #"["x",{"error":301,"to":{"b":[1]}}]"#, #"[ {"rows":0}]"#, #"[5,{"rows":0}]"#,
            ])
        #expect(file.unknown == [])
    }

    @Test func `date and time of day may have a column each`() throws {
        let rows: String = "24-Nov-26,10:00,10:05,,\n11/25/2026,9:00 PM,,,\n"
        let named: [String] = ["--columns", "start_time=Day+From,stop_time=Day+To"]
        let events: [[String: String]] = try ImportedFile(
            "Day,From,To,,\n" + rows, Self.constants + named
        ).events
        #expect(events.map { $0["start_time"] } == ["2026-11-24 10:00", "11/25/2026 9:00 PM"])
        #expect(events.map { $0["stop_time"] } == ["2026-11-24 10:05", nil])
        let inOrder: [String] = ["--columns", "start_time,start_time,,,"]
        #expect(
            try ImportedFile(rows, Self.constants + inOrder).events.map { $0["start_time"] }
                == events.map { $0["start_time"] })
    }

    @Test func `a stop that is only a time of day has the date of its start`() throws {
        let flags: [String] = Self.constants + ["--columns", "start_time,start_time,stop_time"]
        let rows: String = "11/24/2026,8:05,8:06 AM\n11/24/2026,8:05,2026-11-26 10:00\n"
        #expect(
            try ImportedFile(rows, flags).events.map { $0["stop_time"] } == [
                "11/24/2026 8:06 AM", "2026-11-26 10:00",
            ])
    }

    @Test(arguments: [
        ("12/31/2026 23:50", "12/31/2026 12:10 AM", "2027-01-01 00:10:00"),
        ("02/11/2026 23:50", "02/11/2026 00:10:00.5", "2026-11-03 00:10:00.500000"),
        ("2026-10-25 02:50", "2026-10-25 02:10", nil), ("2026-11-24 1:00", "2026-11-24 2:00", nil),
        ("2026-11-24 23:50Z", "2026-11-24 00:10", nil),
        ("2026-10-24 23:50+02:00", "2026-10-24 02:10+01:00", "2026-10-25T01:10:00.000000Z"),
    ])
    func `only a short run passes midnight`(start: String, stop: String, moved: String?) {
        #expect(
            OvernightStop.moved(start: Array(start.utf8), stop: Array(stop.utf8), order: .dayFirst)
                == moved)
    }

    @Test func `a column is chosen by its full name, also if it is named like a parameter`() throws
    {
        let names: [String] = ["Scripts::Name", "Accounts::Name", "Application"]
        let flags: [String] = [
            "--other-to-notes", "--columns", "notes=Accounts::Name,notes.app=Application",
        ]
        #expect(try notes(names, ["a", "b", "c"], flags) == #"["b",{"app":"c","Name":"a"}]"#)
        let omitting: [String] = ["--other-to-notes", "--columns", "=Name,notes.app=Application"]
        #expect(try notes(names, ["a", "b", "c"], omitting) == #"[{"app":"c"}]"#)
    }

    @Test func `a repeated flag keeps the columns that were left out`() throws {
        #expect(try ColumnNames.joined(["=A", "notes=B,=C", "notes=D"]) == "notes=D,=A,=C")
        #expect(try ColumnNames.joined(["notes=B", "=A"]) == "notes=B,=A")
        #expect(try ColumnNames.joined(["notes=B", "notes,start_time"]) == "notes,start_time")
        #expect(throws: UnreadableFile.self) { try ColumnNames.joined(["=A", "notes,start_time"]) }
    }

    // MARK: Derived ids

    /// The digests are those of `printf` and `sha256sum`.
    @Test func `the recipe of an id stays as it is`() throws {
        let flags: [String] = ["--derive-id", "--set", "host_name=h", "--set", "updated_in=u"]
        let text: String = "Start Time,script_name,file_name,X\nt,s,f,\n"
        #expect(try ImportedFile(text, flags).ids == ["row-f8996d569465f6735814bc6014a7a73c"])
        #expect(
            try ImportedFile(#"{"b": "\u0041", "a": 1}"#, flags).ids == [
                "row-3d0bdb722c5287e791d43bc07d4a05d6"
            ])
        #expect(try ImportedFile(#"{"unique_id":"own"}"#, flags).ids == ["own"])
    }

    @Test func `rows have the same id exactly if they are the same`() throws {
        var random = RandomSource(seed: 3)
        // Texts whose concatenations collide.
        let texts: [String] = ["", "1", "11", "1:1", "a", "b", "1:a1:1", ",", "\""]
        let names: [String] = ["start_time", "a", "b", "Error"]
        var ids: [[String]: String] = [:]
        for _ in 0..<sampleSize(20) {
            let rows: [[String]] = (0..<60).map { _ in
                ["t"] + (0..<3).map { _ in random.choose(texts) }
            }
            let order: [Int] = random.shuffle(Array(names.indices))
            let added: [String] = random.choose([[], ["New"]])
            let text: String = table(
                [order.map { names[$0] } + added]
                    + rows.map { row in order.map { row[$0] } + added.map { _ in "" } },
                separator: random.choose([",", ";", "\t"]))
            let flags: [String] = random.choose([
                [], ["--other-to-notes"], ["--columns", "notes=a"],
            ])
            let found: [String] = try ImportedFile(text, Self.constants + flags).ids
            try #require(found.count == rows.count)
            for (row, id) in zip(rows, found) {
                #expect(ids.updateValue(id, forKey: row) ?? id == id, "\(row)")
            }
        }
        #expect(Set(ids.values).count == ids.count)
    }

    @Test func `an id covers the host that is set, but no column that is left out`() throws {
        func id(_ number: Int, _ flags: [String]) throws -> [String] {
            try ImportedFile("No,start_time\n\(number),t\n", Self.constants + flags).ids
        }
        #expect(try id(1, []) != id(2, []))
        #expect(try id(1, []) != id(1, ["--set", "host_name=other"]))
        #expect(try id(1, ["--columns", "=No"]) == id(2, ["--columns", "=No"]))
    }

    @Test func `derived ids need a stop, which changes them`() throws {
        let file = try ImportedFile("start_time,stop_time\nt,u\nt,\n", Self.constants)
        #expect(file.ids[0] != file.ids[1] && file.objection == nil)
        let objection: String? = try ImportedFile("start_time\nt\n", Self.constants).objection
        #expect(objection?.hasPrefix("has no column for stop_time") == true)
    }
}
