import ImportSuggestions
import Testing

@testable import EventFiles

struct TableFileTests {
    private static let header = "unique_id,script_name,host_name,file_name,start_time,notes\n"
    private static let start =
        "\"script_name\":\"s\",\"host_name\":\"h\",\"file_name\":\"f\","
        + "\"start_time\":\"t\""

    private func event(_ line: Int, _ id: String, _ notes: String? = nil) -> String {
        "\(line) {\"unique_id\":\"\(id)\",\(Self.start)\(notes.map { ",\"notes\":\($0)" } ?? "")}"
    }

    private func expect(_ text: String, _ lines: [String]) throws {
        for step in [1, 3, 100_000] {
            #expect(try ReadFile(Array(text.utf8), step: step).lines == lines, "steps of \(step)")
        }
    }

    @Test func `separators, line ends and names are those that people have`() throws {
        let rows = Self.header + "a,s,h,f,t,\nb,s,h,f,t,\n"
        let events = [event(2, "a"), event(3, "b")]
        try expect(rows, events)
        for separator in [";", "\t", "|"] {
            try expect(
                rows.split(separator: ",", omittingEmptySubsequences: false)
                    .joined(separator: separator), events)
        }
        let lines = rows.split(separator: "\n")
        try expect(lines.joined(separator: "\r\n"), events)
        try expect(lines.joined(separator: "\r"), events)
        let names = "Unique ID,scriptName,HOST_NAME,Log::file name,Start Time ,"
        try expect("\(names)\na,s,h,f,t\n", [events[0]])
        #expect(try ReadFile("Report,,,\n\n" + rows).lines == [event(4, "a"), event(5, "b")])
        try expect("sep=,\r\n" + rows, [event(3, "a"), event(4, "b")])
        try expect(
            Self.header + "\"a\" , s, h ,f\0,\"t\",\n,,,,,\n  \nb,s,h,f,t\n```\n",
            [event(2, "a"), event(5, "b")])
    }

    @Test func `quoted cells hold separators, quotes and line breaks`() throws {
        let notes = "\"x, \"\"y\"\"\r\nz\u{B}!\""
        try expect(
            Self.header + "a,s,h,f,t,\(notes)\r\nb,s,h,f,t,\n",
            [event(2, "a", "[\"x, \\\"y\\\"\\u000az\\u000a!\"]"), event(4, "b")])
    }

    @Test func `notes are JSON where they are written so, and text otherwise`() throws {
        for (cell, notes) in [
            ("[1, {\"\"a\"\": 2}]", "[1, {\"a\": 2}]"), ("{\"\"a\"\": 2}", "[{\"a\": 2}]"),
            ("[draft]", "[\"[draft]\"]"), ("12", "[\"12\"]"), ("x\u{1D}y", "[\"x\",\"y\"]"),
        ] {
            try expect(Self.header + "a,s,h,f,t,\"\(cell)\"\n", [event(2, "a", notes)])
        }
    }

    @Test func `a faulty row is told by its line, and the rest is read`() throws {
        for (row, reason) in [
            (
                "x,s,h,f,t,n,m",
                "7 cells in 6 columns: text that holds the separator needs quotes, and "
                    + "further columns need names in the header"
            ),
            ("x,\"s\"s,h,f,t,n", "unexpected text after a closing quote"),
            ("x,\"s,h,f,t", "missing closing quote"),
            (
                "1.23457E+11,s,h,f,t,n",
                "1.23457E+11 is a number that the spreadsheet has shortened: "
                    + "format the column as text"
            ),
        ] {
            try expect(
                Self.header + "\(row)\na,s,h,f,t\n", ["2 ! \(reason)", event(3, "a")])
        }
        // Two lines that a quote joins are not lost with it.
        let joined = "x,s,\"h,f,t,\na,s,h,f,t,\ny,s,h,f\",t,\n"
        #expect(
            try ReadFile(Self.header + joined).lines.prefix(2) == [
                "2 ! 5 cells in 6 columns, over several lines: is a quote missing?", event(3, "a"),
            ])
    }

    @Test func `FileMaker's files with tabs have quotes as text`() throws {
        let names = Self.header.dropLast().split(separator: ",").joined(separator: "\t")
        let text = names + "\ra\ts\th\tf\tt\t\"x\rb\ts\th\tf\tt\ty\"\r"
        try expect(text, [event(2, "a", "[\"\\\"x\"]"), event(3, "b", "[\"y\\\"\"]")])
    }

    @Test func `columns can be named`() throws {
        func read(_ text: String, _ names: String) throws -> [String] {
            try ReadFile(text) { $0.columns = try? ColumnNames(names, parameters) }.lines
        }
        let order = "unique_id,,Script Name,host_name,file_name,start_time"
        #expect(try read("a;9;s;h;f;t\n", order) == [event(1, "a")])
        let header = "Unique id;x;y;host name;z;start\n"
        #expect(try read(header + "a;9;s;h;f;t\n", order) == [event(2, "a")])
        let foreign = "ID,script_name,host_name,file_name,Begin,Text\na,s,h,f,t,n\n"
        for names in ["unique_id=ID,start_time=begin", "ID=unique_id,Begin=start_time"] {
            #expect(try read(foreign, names) == [event(2, "a")])
        }
        for names in [
            "x=ID,begin=Start", "unique_id,notes,Unique ID", "stop_time,stop_time,stop_time",
        ] {
            #expect(throws: UnreadableFile.self) { try ColumnNames(names, parameters) }
        }
        let reason = refusal(Array(foreign.utf8)) ?? ""
        #expect(reason.hasPrefix("has no column unique_id (found ID, script_name,"))
        #expect(
            refusal(Array(foreign.utf8)) {
                $0.columns = try? ColumnNames("notes=Txt", parameters)
            }?.hasPrefix("has no column Txt (found ID,") == true)
        let unused = try ReadFile("Remark,,Empty,\(Self.header)r,,,a,s,h,f,t,\nr,9,,b,s,h,f,t,\n")
        #expect(unused.unknown == ["2 Remark", "3 column_2"])
    }

    @Test func `a file without names is refused with what to say`() {
        let reason = refusal(Array("a\ts\th\tf\t1\t2\rb\ts\th\tf\t1\t\r".utf8))
        #expect(
            reason == "has no header row with the names of parameters; the first row is "
                + "a | s | h | f | 1 | 2. No column of its first rows has dates that Daybook can read. "
                + "See `daybook append --help` for naming columns")
        #expect(refusal(Array("hello\n".utf8))?.hasPrefix("has neither JSON objects nor") == true)
        #expect(refusal([]) == nil)
    }

    @Test(arguments: ["Report\n", "Report,November\n\n"])
    func `a header below the first rows is refused with the limit`(title: String) {
        func file(titles: Int) -> [UInt8] {
            Array((String(repeating: title, count: titles) + Self.header + "a,s,h,f,t,n\n").utf8)
        }
        #expect(refusal(file(titles: 19)) == nil)
        #expect(
            refusal(file(titles: 20))
                == "has 20 rows above its header, which must be among the first 20 rows: remove them"
        )
    }

    @Test func `a header that does not end in the first bytes is refused with the limit`() {
        let columns = String(repeating: "column,", count: 100_000)
        var file = EventFile(EventFile.Options(parameters: []), advisor: .suggestingFlags)
        file.append(Array(columns.utf8.prefix(EventFile.headBytes)))
        let error: UnreadableFile? = #expect(throws: UnreadableFile.self) { try file.next() }
        #expect(error?.description.hasSuffix("first 64 KiB, where the header must end") == true)
    }

    @Test func `a last row without its end is read again`() throws {
        let text = Self.header + "a,s,h,f,t,n\nb,s,h,f"
        let file = try ReadFile(text) { $0.mayGrow = true }
        #expect(file.lines.last == "3 ! the file ends within this event")
        #expect(file.events.map(\.nextLine) == [3, 3])
        let grown = Array((text + ",t,\nc,s,h,f,t,\n").utf8)
        let more = try ReadFile(grown, from: file.events[1].next)
        #expect(more.lines == [event(3, "b"), event(4, "c")])
        #expect(try ReadFile(Self.header + "a,s,h,f,t").events[0].nextLine == 2)
    }

    @Test func `a file that has changed in front of the place is no longer the same`() throws {
        let text = Self.header + "a,s,h,f,t,\nb,s,h,f,t,\n"
        let place = try ReadFile(text).events[0].next
        for step in [1, 100_000] {
            let rest = try ReadFile(Array(text.utf8), step: step, from: place)
            #expect(rest.lines == [event(3, "b")])
            let other = Array(text.replacing("a,s", with: "z,s").utf8)
            #expect(throws: ChangedFile.self) { try ReadFile(other, step: step, from: place) }
            let cut = Array(text.utf8.dropLast(15))
            #expect(throws: ChangedFile.self) { try ReadFile(cut, step: step, from: place) }
        }
    }
}
