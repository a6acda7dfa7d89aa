import Bytes
import FileMakerLogs
import Testing

@Suite struct LineTests {
    private static var oneRun: Logs {
        var logs = Logs()
        logs.start(0, "Mahnläufe", script: "Prüfen")
        logs.complete(5, "Mahnläufe", due: "11/24/2026 01:00 AM")
        return logs
    }

    private static var text: String {
        String(decoding: oneRun.contents["Event.log"] ?? [], as: UTF8.self)
    }

    private static func ending(_ end: String) -> String {
        text.split(separator: "\n").map { $0 + end }.joined()
    }

    /// Files, each with the value of `--encoding` that it needs.
    private static let encodings: [(bytes: [UInt8], stated: String?)] = {
        let windows: String = ending("\r\n")
        let little: [UInt8] = windows.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        let big: [UInt8] = windows.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }
        let latin: [UInt8] = text.unicodeScalars.map { UInt8($0.value) }
        let texts: [String] = [
            windows, ending("\r"), ending(" \t\n\n"), "\u{FEFF}" + text, "\0\0\0\0\0" + text,
        ]
        let known: [[UInt8]] =
            texts.map { Array($0.utf8) } + [[0xFF, 0xFE] + little, [0xFE, 0xFF] + big]
        return known.map { ($0, nil) } + [
            (little, "utf-16le"), (big, "utf-16be"), (latin, "windows-1252"),
        ]
    }()

    @Test(arguments: encodings.indices)
    func `every encoding and line end gives the same run, also byte by byte`(index: Int) throws {
        let (bytes, stated) = Self.encodings[index]
        var recording = Recording()
        recording.options.encoding = stated.flatMap { TextEncoding(named: $0) }
        var lines: Int = 0
        for count in 0...bytes.count {
            let logs = Logs(contents: ["EVENT.LOG": Array(bytes[..<count])])
            let report: ReadReport = try recording.read(logs)
            #expect(report.lines.notUnderstood == 0)
            lines += report.lines.lines
        }
        #expect(recording.newest == (try Self.oneRun.read().runs))
        #expect(lines == 4)
    }

    @Test func `a line beyond the limit is refused, and the rest is read`() throws {
        var logs = Logs()
        logs.start(0, "A")
        let prefix: Int = "\(logs.stamp(1))\tInformation\t518\tfms1\t".utf8.count
        logs.line(1, 518, String(repeating: "x", count: CollectLimits.lineBytes - prefix))
        logs.line(1, 518, String(repeating: "x", count: CollectLimits.lineBytes - prefix + 1))
        logs.line(1, 518, String(repeating: "x", count: 20 * CollectLimits.lineBytes))
        logs.complete(2, "A")
        logs.append(String(repeating: "x", count: 20 * CollectLimits.lineBytes))
        let (runs, report) = try logs.read()
        #expect(runs.map { $0["outcome"] } == ["ok"])
        #expect(report.lines.refusedLines.map(\.number) == [3, 4, 6])
        #expect(report.lines.tooLong == 3)
    }

    @Test func `free text may go on in the next line, but a schedule's line may not`() throws {
        var logs = Logs()
        logs.append("Timestamp\tLevel\tError\tHost\tMessage\n")
        logs.line(
            0, 496, "Client \"Desk\" has been asked to disconnect. Message sent: Restart.\nSave.")
        logs.append("23.11.2026 00:00\tInformation\t148\tfms1\tSchedule \"B\" running.\n")
        logs.start(1, "A")
        logs.append("stray\n")
        logs.schedule(2, 9_999, "A", "exploded")
        logs.line(3, 148, "Schedule running.")
        logs.start(4, String(repeating: "n", count: 1_025))
        logs.append(
            "0001-01-01 00:00:00.000 +1400\tInformation\t148\tfms1\tSchedule \"C\" running.\n")
        let (runs, report) = try logs.read()
        #expect(runs.count == 1)
        #expect(report.lines.refusedLines.map(\.number) == [4, 6, 7, 8, 9, 10])
    }

    @Test func `a message has a limited number of further lines`() throws {
        var logs = Logs()
        logs.line(0, 496, "Message sent:")
        logs.append(String(repeating: "more\n", count: CollectLimits.continuationLines + 3))
        #expect(try logs.read().report.lines.notUnderstood == 3)
    }

    @Test(arguments: ["“|”", "„|“", "« | »", "«\u{A0}|\u{A0}»", "「|」", "\"|\""])
    func `other languages are read by their ids`(marks: String) throws {
        let pair: [Substring] = marks.split(separator: "|")
        func quoted(_ name: String) -> String { pair[0] + name + pair[1] }
        var logs = Logs()
        logs.line(0, 148, "L'horaire \(quoted("Nuit")) démarre.")
        logs.line(1, 689, "L'horaire \(quoted("Nuit")) a lancé \(quoted("Été")).")
        logs.line(2, 645, "\(quoted("Nuit")) erreur (5) à \(quoted("F : Été : 3 : Pas")).")
        logs.line(3, 644, "L'horaire \(quoted("Nuit")) est terminé (5).")
        logs.line(3, 126, "L'horaire \(quoted("Nuit")) prévu le 24/11/2026 à 13:05.")
        let run: Row = try #require(try logs.read().runs.first)
        #expect([run["schedule"], run["script_name"], run["error"]] == ["Nuit", "Été", "5"])
        #expect(run["next_due"] == "2026-11-24T13:05:00.000Z")
        #expect(run["steps"]?.contains(#""line":3"#) == true)
    }

    @Test func `names may have quotation marks and colons`() throws {
        var logs = Logs()
        let name: String = "Send \"urgent\" (5)"
        logs.start(0, name, script: "A \"b\" : 7", file: "F")
        logs.stepError(1, name, "301 [3x]", at: "F :  A \"b\" : 7 : 18 : Set Field")
        logs.stepError(1, name, "301", at: "F : A \"b\" : 7 : 18 : Set Field")
        logs.stepError(1, name, "-1", at: "F : Old : Go to Field")
        logs.schedule(2, 644, name, "completed; last scripting error (802)")
        let run: Row = try #require(try logs.read().runs.first)
        #expect(
            [run["schedule"], run["script_name"], run["error"]] == [name, "A \"b\" : 7", "802"])
        #expect(
            run["steps"]
                == #"[{"code":301,"count":4,"file":"F","script":"A \"b\" : 7","line":18,"step":"Set Field"},"#
                + #"{"code":-1,"count":1,"file":"F","script":"Old","step":"Go to Field"}]"#)
    }

    @Test func `a file that is overwritten during a read changes nothing`() throws {
        var logs = Logs()
        for index in 0..<200 { logs.start(Double(index), "A") }
        let bytes: [UInt8] = logs.contents["Event.log"] ?? []
        var isOverwritten: Bool = false
        let file: LogFile? = LogFile(name: "Event.log", size: bytes.count) { range in
            isOverwritten = isOverwritten || range.upperBound == bytes.count
            return isOverwritten ? Array(bytes.reversed()[range]) : Array(bytes[range])
        }
        var collector = LogCollector()
        #expect(throws: LogOverwritten.self) {
            try collector.read([file].compactMap { $0 }, options: CollectOptions()) { _ in }
        }
        #expect(CollectorState(collector: collector).encoded() == CollectorState().encoded())
    }
}
