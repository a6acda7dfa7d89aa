import EventFiles
import HTTPWire
import JSON
import Records
import Testing

@testable import ClientCommands
@testable import CommandLine

struct PendingLinesTests {
    private static func recorded(_ sequence: Int, duplicate: Bool = false) -> String {
        #"{"code":200,"data":{"sequence":\#(sequence),"duplicate":\#(duplicate)}}"#
    }

    private static let refused = #"{"code":400,"status":"invalid-param","message":"m"}"#
    private static let notReady = #"{"code":503,"status":"not-ready","message":"m"}"#

    private func lines(_ count: Int, keepsOrder: Bool = true) -> PendingLines {
        PendingLines((1...count).map { Array("{\($0)}".utf8) }, keepsOrder: keepsOrder)
    }

    private func response(_ lines: String...) -> [UInt8] {
        Array(lines.map { $0 + "\n" }.joined().utf8)
    }

    @Test func `in order, everything from the first unsettled line is sent again`() {
        var sent = lines(4)
        #expect(sent.body == Array("{1}\n{2}\n{3}\n{4}\n".utf8))
        let first = sent.take(response(Self.refused, Self.notReady, Self.recorded(7), Self.refused))
        #expect(first.settled.map(\.index) == [0])
        #expect(sent.body == Array("{2}\n{3}\n{4}\n".utf8))
        // The third line is now a duplicate of itself.
        let second = sent.take(
            response(Self.recorded(9), Self.recorded(7, duplicate: true), Self.refused))
        #expect(
            second.settled.prefix(2).map(\.answer) == [
                .recorded(sequence: 9), .recorded(sequence: 7),
            ])
        #expect(second.obstacle == nil && sent.isEmpty)
    }

    @Test func `results behind an unsettled line are kept until it is settled`() {
        var sent = lines(3)
        let (own, old) = (Self.recorded(7, duplicate: true), Self.recorded(2, duplicate: true))
        _ = sent.take(response(Self.notReady, Self.recorded(7), old))
        _ = sent.take(response(Self.notReady, own, Self.notReady))
        let expected: [Int: LineAnswer] = [1: .recorded(sequence: 7), 2: .duplicate(sequence: 2)]
        let answers = sent.answered.mapValues(\.answer)
        #expect(answers == expected)
        _ = sent.take(response(Self.recorded(8), own, old))
        #expect(sent.answered.isEmpty)
    }

    @Test func `without order, only unsettled lines are sent again`() {
        var sent = lines(3, keepsOrder: false)
        let taken = sent.take(response(Self.refused, Self.notReady, Self.recorded(7)))
        #expect(taken.settled.map(\.index) == [0, 2])
        #expect(sent.body == Array("{2}\n".utf8))
    }

    @Test func `answers that came before a connection was lost count`() {
        var sent = lines(3)
        let taken = sent.take(response(Self.recorded(1)) + #"{"code":2"#.utf8)
        #expect(taken.settled.count == 1 && taken.obstacle == .mismatch)
        #expect(sent.body == Array("{2}\n{3}\n".utf8))
    }

    @Test func `more answers than lines settle none`() {
        var sent = lines(1)
        let taken = sent.take(response(Self.recorded(1), Self.recorded(2)))
        #expect(taken.settled.isEmpty && taken.obstacle == .mismatch)
    }

    @Test func `a refused token settles nothing behind it`() {
        var sent = lines(2)
        let taken = sent.take(response(#"{"code":401,"status":"invalid-token"}"#, Self.recorded(2)))
        guard case .refusal(let refusal) = taken.obstacle else {
            Issue.record("no refusal")
            return
        }
        #expect(taken.settled.isEmpty && !refusal.isTransient)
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
        #expect(refusal.description == "host_name is missing; notes has the wrong type")
        #expect(
            refusal.coded
                == "missing-param: host_name: missing (it is required); notes: wrong type")
    }

    @Test(arguments: [
        (
            #""reason":"upgrade-unfinished","message":"Other words.""#,
            RefusalReason.upgradeUnfinished
        ),
        (#""reason":"damaged","message":"Run upgrade finish.""#, .damaged),
    ]) func `the reason counts, and not the wording`(members: String, reason: RefusalReason) {
        let body = Array(#"{"status":"not-ready",\#(members)}"#.utf8)
        #expect(ServiceRefusal(HTTPResponseHead(status: 503), body).reason == reason)
    }

    @Test func `a parameter that the gateway does not know is blamed on its release`() {
        let fault =
            #"{"attr":"as_of","message":"unrecognized","detail":"this route has no such parameter in the body"}"#
        let body = Array(#"{"status":"invalid-param","errors":[\#(fault)]}"#.utf8)
        #expect(
            ServiceRefusal(HTTPResponseHead(status: 400), body, givenFlags: ["as-of"]).description
                == "the gateway runs an older release, which lacks --as-of: upgrade it")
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
            String(
                decoding: totals.json(
                    RowTally(EventFile.Options(parameters: [])), milliseconds: 1_007, nextLine: 3),
                as: UTF8.self)
                == "{\"lines\":6,\"recorded\":1,\"duplicates\":1,\"erased\":1,\"refused\":0,"
                + "\"not_recorded\":3,"
                + "\"seconds\":1.007,\"last_sequence\":9,\"next_line\":3,\"skipped\":0,"
                + "\"outcomes\":{\"ok\":0,\"failed\":0,\"running\":0}}\n")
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
        let text = UnknownName.objection(to: file.unknownNames, EventFile.Options(parameters: []))
        #expect(text?.contains("add --columns stop_time=stopTime,notes=Notes. ") == true)
        #expect(text?.hasSuffix("add --columns =stopTime,=Notes,=zzzzzz") == true)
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
        var patience = Patience(seconds: 10)
        var now: UInt64 = 0
        var pauses: [UInt64] = []
        while let pause = patience.pause(now: now) {
            pauses.append(pause / 1_000_000)
            now += pause
        }
        #expect(pauses == [50, 100, 200, 400, 800, 1_600, 2_000, 2_000, 2_000, 850])
        #expect(now == 10_000_000_000)
        patience.progress()
        let (first, asked) = (
            patience.pause(now: now), patience.pause(now: now, retryAfterSeconds: 1)
        )
        #expect(first == 50_000_000)
        #expect(asked == 1_000_000_000)
        var none = Patience(seconds: 0)
        let pause = none.pause(now: 5)
        #expect(pause == nil)
    }

    @Test func `the time that it takes to notice a failure uses up no patience`() {
        var patience = Patience(seconds: 60)
        for noticed: UInt64 in [61_000_000_000, 500_000_000_000] {
            let pauses = [noticed, noticed + 60_000_000_000].map { patience.pause(now: $0) }
            #expect(pauses == [50_000_000, nil])
            patience.progress()
        }
    }
}
