import EventFiles
import HTTPWire
import JSON
import Testing

@testable import ClientCommands

/// A window whose calls can stand inside an expectation.
private final class SentWindow {
    private var window = AppendWindow()

    init(_ count: UInt64) {
        for number in 0..<count {
            let content = Array("{\(number + 1)}".utf8)
            window.append(FileEvent(line: number + 1, .event(content)))
        }
    }

    var isEmpty: Bool { window.isEmpty }
    var count: Int { window.count }
    var firstLine: UInt64? { window.firstLine }
    var isAnswered: Bool { window.isAnswered }
    var interruption: LineAnswer? { window.interruption }

    func hasRoom(for event: FileEvent) -> Bool { window.hasRoom(for: event) }
    func append(_ event: FileEvent) { window.append(event) }
    func begin() -> String { String(decoding: window.begin(), as: UTF8.self) }
    func take(_ answer: LineAnswer) -> Bool { window.take(answer) }
    func removeSettled() -> [AppendWindow.Settled] { window.removeSettled() }
}

struct AppendWindowTests {
    private func answer(_ code: Int, _ slug: String) throws -> LineAnswer {
        let line = "{\"code\":\(code),\"status\":\"\(slug)\",\"message\":\"m\"}"
        return try #require(LineAnswer(Array(line.utf8)))
    }

    @Test func `a window takes 512 events or one mebibyte, and always one event`() {
        var sent = SentWindow(512)
        let small = FileEvent(line: 1, .event([1]))
        #expect(!sent.hasRoom(for: small))
        sent = SentWindow(0)
        let large = FileEvent(line: 1, .event([UInt8](repeating: 1, count: 1_024 * 1_024)))
        #expect(sent.hasRoom(for: large))
        sent.append(large)
        #expect(!sent.hasRoom(for: small))
    }

    @Test func `events are settled up to the first that is not, and the rest is sent again`() throws
    {
        let sent = SentWindow(4)
        #expect(sent.begin() == "{1}\n{2}\n{3}\n{4}\n")
        let refused = try answer(400, "invalid-param")
        let answers = [refused, try answer(503, "not-ready"), .recorded(sequence: 7), refused]
        for answer in answers { #expect(sent.take(answer)) }
        #expect(sent.isAnswered)
        #expect(sent.removeSettled().map(\.event.line) == [1])
        #expect(sent.begin() == "{2}\n{3}\n{4}\n")
        // What was recorded behind it is now a duplicate of itself.
        for answer in [.recorded(sequence: 9), .duplicate(sequence: 7), refused] {
            #expect(sent.take(answer))
        }
        #expect(sent.interruption == nil)
        #expect(
            sent.removeSettled().map(\.answer)
                == [.recorded(sequence: 9), .recorded(sequence: 7), refused])
        #expect(sent.isEmpty)
    }

    @Test func `answers that came before a connection was lost count`() {
        let sent = SentWindow(3)
        _ = sent.begin()
        #expect(sent.take(.recorded(sequence: 1)))
        #expect(!sent.isAnswered)
        #expect(sent.removeSettled().count == 1)
        _ = sent.begin()
        #expect(sent.removeSettled().isEmpty)
        #expect(sent.firstLine == 2 && sent.count == 2)
    }

    @Test func `what could not be read has its place and is not sent`() throws {
        let sent = SentWindow(1)
        sent.append(FileEvent(line: 2, .fault("x")))
        sent.append(FileEvent(line: 3, .event(Array("{3}".utf8))))
        sent.append(FileEvent(line: 4, .fault("y")))
        #expect(sent.begin() == "{1}\n{3}\n")
        #expect(sent.take(.recorded(sequence: 1)))
        #expect(sent.take(try answer(503, "not-ready")))
        #expect(sent.isAnswered)
        #expect(sent.removeSettled().map(\.answer) == [.recorded(sequence: 1), .unreadable("x")])
        #expect(sent.begin() == "{3}\n")
        #expect(sent.take(.recorded(sequence: 2)))
        #expect(!sent.take(.recorded(sequence: 3)))
        #expect(sent.removeSettled().map(\.event.line) == [3, 4])
        sent.append(FileEvent(line: 5, .fault("z")))
        #expect(sent.begin() == "" && sent.removeSettled().count == 1)
    }

    @Test func `more answers than events are refused`() {
        let sent = SentWindow(1)
        _ = sent.begin()
        #expect(sent.take(.recorded(sequence: 1)))
        #expect(!sent.take(.recorded(sequence: 2)))
    }

    @Test func `a token that is refused ends the window`() throws {
        let sent = SentWindow(2)
        _ = sent.begin()
        let fatal = try answer(401, "invalid-token")
        #expect(sent.take(fatal))
        #expect(sent.take(.recorded(sequence: 2)))
        #expect(sent.interruption == fatal)
        #expect(sent.removeSettled().isEmpty)
    }
}

struct LineAnswerTests {
    @Test func `a success tells the sequence and whether it was there`() {
        let line =
            "{\"code\":200,\"status\":\"action-successful\",\"data\":{\"sequence\":12,\"duplicate\":"
        #expect(LineAnswer(Array((line + "false}}").utf8)) == .recorded(sequence: 12))
        #expect(LineAnswer(Array((line + "true}}").utf8)) == .duplicate(sequence: 12))
        let erased = "{\"code\":200,\"data\":{\"duplicate\":true,\"erased\":true}}"
        #expect(LineAnswer(Array(erased.utf8)) == .erased)
    }

    @Test(arguments: [
        "", "{}", "[]", "{\"code\":200}", "{\"code\":200,\"data\":{}}", "{\"code\":\"200\"}",
        "<html>",
        "{\"code\":200,\"data\":{\"sequence\":-1}}",
    ]) func `what says nothing of an event is no answer`(_ line: String) {
        #expect(LineAnswer(Array(line.utf8)) == nil)
    }

    @Test func `a refusal tells every fault of the line`() throws {
        let line =
            "{\"code\":400,\"status\":\"missing-param\",\"message\":\"m\",\"errors\":["
            + "{\"attr\":\"host_name\",\"message\":\"missing\",\"detail\":\"it is required\"},"
            + "{\"attr\":\"notes\",\"message\":\"wrong type\"}]}"
        guard case .refused(let refusal)? = LineAnswer(Array(line.utf8)) else {
            Issue.record("no refusal")
            return
        }
        #expect(
            refusal.description
                == "missing-param: host_name: missing (it is required); notes: wrong type")
    }

    @Test(arguments: [
        (503, "not-ready", true), (429, "rate-limit-exceeded", true), (502, "x", true),
        (500, "application-crash", true), (500, "route-non-existent", false),
        (403, "permission-denied", false), (413, "payload-too-large", false),
    ]) func `only what may pass is tried again`(_ code: Int, _ slug: String, _ passes: Bool) {
        let body = Array("{\"status\":\"\(slug)\"}".utf8)
        let refusal = ServiceRefusal(HTTPResponseHead(status: code), body)
        #expect(refusal.isTransient == passes)
        #expect(refusal.failure.code == (passes ? .notReady : .refused))
    }
}

struct AppendTellingTests {
    @Test func `the summary counts what was measured`() {
        var totals = AppendTotals()
        totals.count(.recorded(sequence: 9))
        totals.count(.duplicate(sequence: 4))
        #expect(totals.text == "2 events: 1 recorded, 1 already there, 0 refused\n")
        totals.count(.erased)
        #expect(
            totals.text == "3 events: 1 recorded, 1 already there, 0 refused, 1 erased before\n")
        totals.notRecorded = 3
        #expect(totals.text.hasSuffix("1 erased before, 3 not recorded\n"))
        #expect(
            String(decoding: totals.json(milliseconds: 1_007, nextLine: 3), as: UTF8.self)
                == "{\"lines\":6,\"recorded\":1,\"duplicates\":1,\"erased\":1,\"refused\":0,"
                + "\"not_recorded\":3,"
                + "\"seconds\":1.007,\"last_sequence\":9,\"next_line\":3}\n")
    }

    @Test func `a checkpoint is read back, and one of release 0.1 for its own input alone`() throws
    {
        let place = AppendCheckpoint.Place(
            nextLine: 513, file: FilePlace(offset: 70_000, checksum: .max))
        let text = AppendCheckpoint.text(place, input: "a \"b\"")
        #expect(try AppendCheckpoint.place(text, path: "c", input: "moved") == place)
        let old = Array("{\"input\":\"a\",\"next_line\":513}\n".utf8)
        let line = AppendCheckpoint.Place(nextLine: 513, file: nil)
        #expect(try AppendCheckpoint.place(old, path: "c", input: "a") == line)
        let none = Array("{\"input\":\"a\",\"next_line\":0}\n".utf8)
        for (bytes, input) in [(old, "other"), (Array("{}".utf8), "a"), ([], "a"), (none, "a")] {
            #expect(throws: CommandFailure.self) {
                try AppendCheckpoint.place(bytes, path: "c", input: input)
            }
        }
    }

    @Test func `a name that no parameter has is told with the nearest one`() throws {
        var file = EventFile(EventFile.Options(parameters: EventParameter.all))
        file.append(Array("{\"stopTime\":1,\"Notes\":1,\"zzzzzz\":1,\"token\":1}\n".utf8))
        file.end()
        _ = try file.next()
        #expect(
            file.takeUnknownNames().map(\.warning) == [
                "line 1: “stopTime” is not a parameter and is ignored; did you mean stop_time?",
                "line 1: “Notes” is not a parameter and is ignored; did you mean notes?",
                "line 1: “zzzzzz” is not a parameter and is ignored",
            ])
    }

    @Test func `progress shows a share only where the end is known`() {
        let second: UInt64 = 1_000_000_000
        #expect(
            ProgressLine.text(events: 500, bytes: 50, total: nil, nanoseconds: 2 * second)
                == "500 events, 250/s")
        let text = ProgressLine.text(events: 500, bytes: 50, total: 200, nanoseconds: 2 * second)
        #expect(text == "[######..................] 25%  500 events, 250/s  ETA 0:06")
        #expect(ProgressLine.clock(7_209) == "2:00:09")
    }

    @Test func `patience ends after its time without progress, in growing pauses`() {
        var patience = Patience(seconds: 10, now: 0)
        var now: UInt64 = 0
        var pauses: [UInt64] = []
        while let pause = patience.pause(now: now) {
            pauses.append(pause / 1_000_000)
            now += pause
        }
        #expect(pauses == [50, 100, 200, 400, 800, 1_600, 2_000, 2_000, 2_000, 850])
        #expect(now == 10_000_000_000)
        patience.progress(now: now)
        let (first, asked) = (
            patience.pause(now: now), patience.pause(now: now, retryAfterSeconds: 1)
        )
        #expect(first == 50_000_000)
        #expect(asked == 1_000_000_000)
        var none = Patience(seconds: 0, now: 5)
        let pause = none.pause(now: 5)
        #expect(pause == nil)
    }
}
