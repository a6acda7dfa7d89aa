import Testing

@testable import Delivery

struct SyslogTests {
    private static let header: String = "<110>1 - - daybook - event - "

    private func encode(_ row: String, endWithNewline: Bool = true) -> String {
        let bytes: [UInt8] = Array(row.utf8)
        var facts = EventFacts()
        let messages: [UInt8] = SyslogEncoder.messages(
            bytes.span, [0..<bytes.count], &facts, endWithNewline: endWithNewline)
        return String(decoding: messages, as: UTF8.self)
    }

    @Test func `both framings carry the same message`() {
        let row: String = #"{"notes":["a\nü"]}"#
        let message: String = Self.header + row
        #expect(encode(row) == message + "\n")
        #expect(encode(row, endWithNewline: false) == "\(message.utf8.count) \(message)")
    }

    @Test func `notes are cut from the first byte over 8,000`() {
        func row(_ count: Int) -> String {
            #"{"sequence":1,"notes":["\#(String(repeating: "x", count: count))"]}"#
        }
        let fitting: Int = 8_000 - Self.header.utf8.count - row(0).utf8.count
        #expect(encode(row(fitting)) == Self.header + row(fitting) + "\n")
        #expect(
            encode(row(fitting + 1)) == Self.header + #"{"sequence":1,"notes_cut":true}"# + "\n")
    }

    @Test func `a row that is too long without notes loses its longest members, and names them`() {
        let (long, longer) = (
            String(repeating: "x", count: 7_990), String(repeating: "y", count: 9_000)
        )
        let row: String = #"{"subject":"\#(long)","details":{"rules":"\#(longer)"},"sequence":1}"#
        #expect(
            encode(row) == Self.header + #"{"sequence":1,"members_cut":["details","subject"]}"#
                + "\n")
    }

    @Test func `a connection stays open long until a batch succeeds, and not at all in a backlog`()
    {
        let second: UInt64 = 1_000_000_000
        var linger = SyslogLinger()
        var waits: [UInt64] = [linger.begin(now: 0), linger.begin(now: second)]
        linger.succeed(byteCount: 100, now: second)
        waits.append(linger.begin(now: second))
        linger.succeed(byteCount: SyslogLinger.largeBatchBytes, now: second)
        waits.append(linger.begin(now: second + 1))
        linger.succeed(byteCount: 100, now: second + 2)
        waits.append(linger.begin(now: 2 * second))
        linger.succeed(byteCount: SyslogLinger.largeBatchBytes, now: 2 * second)
        waits += [linger.begin(now: 2 * second), linger.begin(now: 2 * second)]
        let (long, short) = (SyslogLinger.longNanoseconds, SyslogLinger.shortNanoseconds)
        #expect(waits == [long, long, short, 0, short, 0, long])
    }
}
