import JSON
import Linux
import Records
import Testing

@testable import ClientCommands
@testable import CommandLine

struct JobTests {
    private static let destination: SpoolDestination = .init(
        gateways: ["http://a:1", "http://b:1"], tokenSource: "file /t", tokenHash: "old")
    private static let record: SpoolRecord = .init(
        destination: destination,
        run: JobRun(
            id: "01", script: "a\n\"ü", file: "-", host: "h", startTime: JobRun.time(0),
            stop: JobRun.Stop(time: JobRun.time(1), note: Array(#"{"outcome":"ok"}"#.utf8))),
        process: ProcessIdentity(identifier: 7, origin: "boot/1/2"))

    private func tail(_ bytes: [UInt8]) -> StreamTail {
        StreamTail(
            bytes: Array(bytes.suffix(StreamTail.byteLimit)), totalBytes: UInt64(bytes.count))
    }

    @Test func `a record has its golden bytes`() {
        let golden: String = #"""
            daybook-spool 1 3857610375
            {"gateways":"http://a:1,http://b:1","token_source":"file /t","token_hash":"old","id":"01","script":"a\u000a\"ü","file":"-","host":"h","start_time":"1970-01-01T00:00:00.000000Z","stop_time":"1970-01-01T00:00:00.000001Z","note":{"outcome":"ok"},"process":7,"process_origin":"boot/1/2"}

            """#
        #expect(String(decoding: Self.record.encoded, as: UTF8.self) == golden)
        #expect(SpoolRecord.decode(Array(golden.utf8)) == Self.record)
    }

    @Test func `every cut and every changed bit of a record is noticed`() {
        let bytes: [UInt8] = Self.record.encoded
        for offset in bytes.indices {
            #expect(SpoolRecord.decode(Array(bytes[..<offset])) == nil)
            for bit in 0..<UInt8(8) {
                var changed: [UInt8] = bytes
                changed[offset] ^= 1 << bit
                #expect(SpoolRecord.decode(changed) == nil)
            }
        }
    }

    @Test(arguments: [0x00, 0x1F, 0x22, 0x80, 0xFF] as [UInt8])
    func `no output makes a note too long or invalid`(byte: UInt8) throws {
        let full: StreamTail = tail([UInt8](repeating: byte, count: 100_000))
        let note: [UInt8] = JobNote.ended(.killed(signal: 40), output: full, error: full)
        #expect(note.count + 2 <= Limits.notesBytes)
        let json = try JSONAnswer(note)
        #expect(json.text("signal", json.document.root) == "SIG40")
        #expect(json.isTrue("output_truncated", json.document.root))
    }

    @Test func `much output hides no message, and no character is cut`() {
        let euros: StreamTail = tail(Array(String(repeating: "€", count: 9_000).utf8))
        let kept: (text: String, isTruncated: Bool) = JobNote.text(
            output: euros, error: tail(Array("oops".utf8)))
        #expect(kept.text == String(repeating: "€", count: 2_729) + "\noops")
        #expect(kept.isTruncated)
    }

    @Test
    func `another token stands in only for the same identity, or for an unknown one's source`() {
        func accepts(_ known: [String: String], _ change: (inout SpoolDestination) -> Void) -> Bool
        {
            var other: SpoolDestination = Self.destination
            change(&other)
            return Self.destination.accepts(other) { known[$0] }
        }
        #expect(accepts([:]) { $0.gateways = ["http://b:1"] })
        #expect(!accepts([:]) { $0.gateways = ["http://c:1"] })
        #expect(!accepts([:]) { $0.application = "other" })
        #expect(accepts([:]) { $0.tokenHash = "new" })
        #expect(!accepts([:]) { ($0.tokenHash, $0.tokenSource) = ("new", "file /u") })
        #expect(
            accepts(["old": "x", "new": "x"]) { ($0.tokenHash, $0.tokenSource) = ("new", nil) })
        #expect(!accepts(["old": "x", "new": "y"]) { $0.tokenHash = "new" })
        #expect(!accepts(["old": "x"]) { $0.tokenHash = "new" })
    }

    @Test(arguments: [
        (#"{"code":400,"errors":[{"attr":"expected_revision","message":"conflict"}]}"#, "recorded"),
        (#"{"code":500,"status":"mandrill-email-failed","data":{"sequence":1}}"#, "recorded"),
        (#"{"code":200,"data":{"erased":true}}"#, "recorded"),
        (#"{"code":400,"errors":[{"attr":"notes","message":"too long"}]}"#, "refused"),
        (#"{"code":401,"status":"session-expired"}"#, "deferred"),
        (#"{"code":503,"status":"not-ready"}"#, "deferred"),
    ])
    func `a run is recorded only if its start is, too`(line: String, expected: String) throws {
        let start: LineAnswer = try #require(LineAnswer(Array(line.utf8)))
        #expect("\(RunDelivery([start, .recorded(sequence: 1)]))".hasPrefix(expected))
    }

    @Test func `a process id of another boot or start time is not that job`() {
        let own = ProcessIdentity(of: Process.identifier)
        #expect(own.isRunning)
        for origin in ["0" + own.origin, own.origin + "0"] {
            #expect(!ProcessIdentity(identifier: own.identifier, origin: origin).isRunning)
        }
        #expect(!ProcessIdentity(identifier: 0, origin: own.origin).isRunning)
    }

    @Test func `root has one spool, and a user has one below the state directory`() {
        func path(isRoot: Bool = false, _ variables: [String: String]) -> String? {
            Spool.standardPath(isRoot: isRoot) { variables[$0] }
        }
        #expect(path(isRoot: true, ["HOME": "/h"]) == "/var/spool/daybook")
        #expect(path(["HOME": "/h", "XDG_STATE_HOME": "/s"]) == "/s/daybook/spool")
        #expect(
            path(["HOME": "/proc/self/fd", "XDG_STATE_HOME": "s"])
                == "/proc/self/fd/.local/state/daybook/spool")
        #expect(path([:]) == nil)
    }
}
