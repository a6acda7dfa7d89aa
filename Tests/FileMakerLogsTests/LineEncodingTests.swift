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

    @Test func `an encoding that does not fit the line is refused too`() throws {
        let japanese = logs(["A、B"], writing: "、", as: [0x81, 0x41])
        for name in ["windows-1252", "utf-16le"] {
            #expect(refusal(japanese, name)?.problem.hasSuffix("\(name) does not fit it") == true)
        }
        #expect(try japanese.read(options("shift_jis")).runs == logs(["A、B"]).read().runs)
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
