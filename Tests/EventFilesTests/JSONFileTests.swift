import Testing

@testable import EventFiles

struct JSONFileTests {
    private let steps = [1, 2, 7, 100_000]

    /// Whatever pieces the bytes come in.
    private func expect(_ text: String, _ lines: [String]) throws {
        for step in steps {
            #expect(try ReadFile(Array(text.utf8), step: step).lines == lines, "steps of \(step)")
        }
    }

    @Test func `objects are read in lines, in arrays and over several lines`() throws {
        let lines = [#"1 {"a":1}"#, #"2 {"a":2}"#]
        try expect("{\"a\":1}\n{\"a\":2}\n", lines)
        try expect("{\"a\":1}\r\n{\"a\":2}", lines)
        try expect("{\"a\":1}\r{\"a\":2}\r", lines)
        try expect("{\"a\":1},\n{\"a\":2},\n", lines)
        try expect("[{\"a\":1},\n{\"a\":2}]", lines)
        try expect("[{\"a\":1},{\"a\":2}]", [lines[0], #"1 {"a":2}"#])
        try expect("[]\n", [])
        try expect(
            "\n[\n  {\n    \"a\": 1\n  },\n  {\n    \"a\": [\n      2\n    ]\n  }\n]\n",
            [#"3 {"a": 1}"#, #"6 {"a": [2]}"#])
        try expect("[\r\t{\r\t\t\"a\":\t1\r\t}\r]", ["2 {\"a\":\t1}"])
    }

    @Test func `a broken object is told by its line, and the rest is read`() throws {
        let (good, second) = ("{\"b\":2}", "2 {\"b\":2}")
        try expect(
            "{\"a\":1\n\(good)\n", ["1 ! invalid JSON at “{” (line 2, column 1)", second])
        try expect(
            "{\"a\":\"x\n\(good)\n",
            ["1 ! unescaped line break or control character in a string (column 8)", second])
        try expect("{\"a\":NaN}\n\(good)", ["1 ! invalid JSON at “N” (column 6)", second])
        try expect(
            "[{\"a\":1,\"a\":2},\(good)]", ["1 ! duplicate field name (column 9)", "1 \(good)"])
        try expect(
            "[\n  {\n    \"a\": {\n      \"b\" 1\n    }\n  },\n  \(good)\n]",
            ["2 ! invalid JSON at “1” (line 4, column 11)", "7 \(good)"])
        try expect(
            "{\"a\":[1,]}\n\(good)", ["1 ! trailing comma before “]” (column 9)", second])
        try expect("7\n\(good)\n", ["1 ! expected a JSON object, found “7”", second])
        try expect("// from fm1\n\(good)\n```\n", [second])
    }

    @Test func `what ends too early is read again when it is whole`() throws {
        let whole = "{\"a\":1}\n"
        let file = try ReadFile(whole + "{\"a\":2,\n \"b\"")
        #expect(file.lines == ["1 {\"a\":1}", "2 ! the file ends within this event"])
        #expect(file.events.map(\.nextLine) == [2, 2])
        let next = file.events[1].next
        #expect(next.offset == UInt64(whole.utf8.count))
        let more = try ReadFile(Array((whole + "{\"a\":2,\n \"b\":3}\n").utf8), from: next)
        #expect(more.lines == ["2 {\"a\":2,\"b\":3}"])
        let array = try ReadFile("\n[{\"a\":1},\n")
        #expect(array.lines.last?.hasPrefix("2 ! the array that begins here is not closed") == true)
    }

    @Test func `a last line counts as read without its end`() throws {
        for (text, next) in [("{}\n{}", 3), ("{}\n{}\n", 3), ("[{},\n{}]", 3), ("[{},{}", 2)] {
            #expect(try ReadFile(text).events[1].nextLine == UInt64(next), "\(text)")
        }
        // Events that share a line are gone on with there.
        #expect(try ReadFile("[{},{}]\n").events.map(\.nextLine) == [1, 2])
    }

    @Test func `an event that is too long is refused alone`() throws {
        let long = String(repeating: "x", count: EventFile.eventBytes + 100_000)
        let fits = "{\"a\":\"\(String(repeating: "y", count: EventFile.eventBytes - 8))\"}"
        let text = "{}\n{\"a\":\"\(long)\"}\n{\"a\":1}\n\(fits)\n{\"a\":\"\(long)"
        let file = try ReadFile(Array(text.utf8), step: 700_000)
        #expect(file.events.map(\.line) == [1, 2, 3, 4, 5])
        #expect(file.events.map(\.byteCount) == [2, 0, 7, EventFile.eventBytes, 0])
        #expect(file.lines[1] == "2 ! \(EventFile.tooLong)")
    }

    @Test func `names that no parameter has are told once`() throws {
        let line = "{\"unique_id\":1,\"stopTime\":1,\"Notes\":{\"inner\":1},\"token\":\"t\"}\n"
        #expect(try ReadFile(line + line).unknown == ["1 stopTime", "1 Notes"])
    }

    @Test(arguments: [
        ("{\"events\":[{\"unique_id\":1", "events", ".events[]"),
        (
            "{\"n\":[1],\"response\":{\"data\":[{\"fieldData\":{\"x\":1,\"unique_id\":1}}]}}",
            "response.data.fieldData", ".response.data[].fieldData"
        ),
    ]) func `events under a member are refused with its name`(
        _ text: String, _ member: String, _ path: String
    ) {
        let reason = refusal(Array(text.utf8)) ?? ""
        #expect(reason.contains("under \(member):") && reason.contains("jq -c '\(path)'"))
    }

    @Test func `events under keys get their keys, and damage stops the reading`() throws {
        let run = #"{"script_name":"s","host_name":"h","file_name":"f","start_time":"2026-11-24""#
        let own = run + #","run_key":1,"errors":[{"at":"2026-11-23"}]}"#
        let head = "{\"a\": \(own),\n\"notes\": \(own),\n\"b\\\"}\" : \(run)}"
        let lines = ["1 \(own)", "2 \(own)", "3 \(run),\"run_key\":\"b\\\"}\"}"]
        #expect(try ReadFile(head + "\n}\n").lines == lines)
        #expect(
            try ReadFile(head + ",\n").lines.last?.contains("a closing brace is missing") == true)
        for rest in [#""c": {"x":NaN}}"#, #""c"#, #""08:00": "#, #""c": {"x":"#] {
            let reason = refusal(Array((head + ",\n" + rest).utf8)) ?? ""
            #expect(reason.contains("cannot be read from line 4 on"), "\(rest)")
        }
    }

    @Test func `an event may begin with members that have times`() throws {
        let event = #"{"a":{"at":"2026-11-24"},"b":{"at":"2026-11-25"},"unique_id":"x"}"#
        #expect(try ReadFile(event).lines == ["1 \(event)"])
    }

    @Test func `an event with objects in its notes is no wrapping`() throws {
        let text = "{\"notes\":[{\"unique_id\":\"x\"}],\"unique_id\":\"a\"}"
        #expect(try ReadFile(text).lines == ["1 \(text)"])
        #expect(try ReadFile("[\(text)]").lines == ["1 \(text)"])
    }

    @Test func `a line on a pipe is read as it comes`() throws {
        let text = "{\"a\":1}\n{\"a\":2}\n{\"a\""
        let file = try ReadFile(Array(text.utf8), step: 8, isPipe: true)
        #expect(file.lines == ["1 {\"a\":1}", "2 {\"a\":2}"])
    }
}
