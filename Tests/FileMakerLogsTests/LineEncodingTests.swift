import Bytes
import FileMakerLogs
import Testing

struct LineEncodingTests {
    private func logs(_ names: [String]) -> Logs {
        var logs = Logs()
        for (index, name) in names.enumerated() {
            logs.start(Double(index * 10), name)
            logs.complete(Double(index * 10 + 5), name)
        }
        return logs
    }

    /// The logs with each `character` written as `bytes`.
    private func logs(_ names: [String], writing character: String, as bytes: [UInt8]) -> Logs {
        Logs(contents: logs(names).contents.mapValues { $0.replacing(character.utf8, with: bytes) })
    }

    private func utf16(_ logs: Logs) -> [UInt8] {
        String(decoding: logs.contents["Event.log"] ?? [], as: UTF8.self).utf16
            .flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    private func options(_ name: String?) -> CollectOptions {
        var options = CollectOptions()
        options.encoding = name.flatMap { TextEncoding(named: $0) }
        return options
    }

    private func refusal(_ logs: Logs, _ name: String? = nil) -> UndecodableLog? {
        #expect(throws: UndecodableLog.self) { try logs.read(options(name)) }
    }

    @Test func `a line that is not UTF-8 waits for its encoding, and no run is lost or renamed`()
        throws
    {
        let names = ["Prüfen", "Mahnläufe", "Prüfen"]
        let mixed = logs(names, writing: "ä", as: [0xE4])
        var recording = Recording()
        try recording.read(logs(["Prüfen"]))
        let error = #expect(throws: UndecodableLog.self) { try recording.read(mixed) }
        #expect(error?.problem == "Event.log is not UTF-8 in line 3")
        #expect(recording.revisionCount == 1)
        recording.options = options("windows-1252")
        #expect(try recording.read(mixed).lines.lines == 4)
        #expect(recording.newest == (try logs(names).read().runs))
        #expect(recording.revisionCount == 3)
    }

    @Test func `bytes that the stated encoding lacks give the names and ids of earlier releases`()
        throws
    {
        let japanese = logs(["A、B"], writing: "、", as: [0x81, 0x41])
        #expect(
            try japanese.read(options("windows-1252")).runs == logs(["A\u{FFFD}AB"]).read().runs)
        #expect(try japanese.read(options("shift_jis")).runs == logs(["A、B"]).read().runs)
        #expect(refusal(japanese, "utf-16le")?.problem.hasSuffix("does not fit it") == true)
    }

    @Test func `the mark of UTF-8 is no part of a first line in another encoding`() throws {
        var marked = logs(["Prüfen"], writing: "ü", as: [0xFC])
        marked.contents["Event.log"]?.insert(contentsOf: [0xEF, 0xBB, 0xBF], at: 0)
        #expect(try marked.read(options("windows-1252")).runs == logs(["Prüfen"]).read().runs)
    }

    @Test func `a line about no run needs no encoding, unless its level does`() throws {
        func damaged(_ add: (inout Logs) -> Void) -> Logs {
            var all = logs(["A"])
            add(&all)
            return Logs(contents: all.contents.mapValues { $0.replacing("ü".utf8, with: [0xFC]) })
        }
        let client = damaged {
            $0.line(9, 94, "Client \"Müller\" opening database \"F\" as \"m\".", in: "Access.log")
        }
        #expect(try client.read().runs == logs(["A"]).read().runs)
        #expect(refusal(damaged { $0.error(9, 999, "Disk full.", level: "ü") }) != nil)
    }

    @Test func `UTF-16 without a mark needs its own name`() {
        let wide = Logs(contents: ["Event.log": utf16(logs(["A"]))])
        for name in [nil, "windows-1252", "utf-16be"] {
            #expect(refusal(wide, name)?.advice == "use --encoding utf-16le")
        }
    }

    @Test func `half a surrogate pair costs one character`() throws {
        let bytes = utf16(logs(["A¤B"])).replacing([0xA4, 0], with: [0, 0xD8])
        let runs = try Logs(contents: ["Event.log": [0xFF, 0xFE] + bytes]).read().runs
        #expect(runs.map { $0["schedule"] } == ["A\u{FFFD}B"])
    }

    @Test func `damaged bytes without a time are reported, and stop nothing`() throws {
        var damaged = logs(["A"])
        damaged.contents["Event.log"]? += [0xFF, 0x81, 0x0A]
        damaged.start(20, "B")
        let (runs, report) = try damaged.read()
        #expect(runs.count == 2 && report.lines.refusedLines.map(\.number) == [3])
    }
}
