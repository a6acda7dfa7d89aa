import Bytes
import CommandLine
import ExportFormat
import HTTPWire
import JSON
import Linux

/// Fetches a tar or a Parquet file as the gateway makes it: whole, or once more from the beginning.
struct ExportDownload {
    private struct Interruption: Error {
        let reason: String
        var retryAfterSeconds: UInt64?
    }

    /// Time that the gateway may wait for the period to be signed. Each retry would be recorded.
    private static let signingSeconds: UInt64 = 90
    /// How long a complete export may take to begin: the gateway first looks for its removal records.
    private static let searchSeconds: UInt64 = 900
    /// Bytes at the end of a file that hold its counts, and after them the longest query.
    private static let tailBytes: Int = 72 * 1_024

    let client: HTTPClient
    let request: HTTPRequest
    let path: String
    var patience: Patience
    var isParquet: Bool = false
    /// The most bytes that any attempt received. Receiving them again is not progress.
    var mostByteCount = 0
    var isComplete: Bool = false
    var damage: DamageWatch = .init()

    /// The events in the file, once it is saved; nil if its manifest does not say.
    var eventCount: UInt64?

    mutating func carryOut() throws {
        var attempts: UInt64 = 0
        var lastReason: String = ""
        while true {
            do {
                return try fetch()
            } catch let interruption as Interruption {
                // Each attempt goes on record, and that of a complete export reads much.
                attempts += 1
                let seconds: UInt64 = max(
                    interruption.retryAfterSeconds ?? 0, isComplete ? attempts : 0)
                let pause = patience.pause(
                    now: Clock.monotonicNanoseconds(), retryAfterSeconds: seconds)
                guard let pause else {
                    if let failure = damage.failure(asking: client) { throw failure }
                    throw CommandFailure(
                        .notReady,
                        Printable.text("no progress for too long (\(interruption.reason))"))
                }
                if isComplete, interruption.reason != lastReason {
                    lastReason = interruption.reason
                    StandardStream.error.write("will try again: \(Printable.text(lastReason))\n")
                }
                client.pause(nanoseconds: pause)
            }
        }
    }

    private func report(byteCount: Int, lacksUnsigned: Bool) {
        let events: String = eventCount.map { Counted.text($0, "event") + ", " } ?? ""
        StandardStream.error.write("\(path): \(events)\(byteCount) bytes\n")
        guard lacksUnsigned else { return }
        StandardStream.error.write(
            "warning: the file lacks the newest events, because Daybook has not signed them yet. "
                + "Export again later, or as CSV\n")
    }

    /// The manifest is the last member, and has the count behind everything that a user wrote.
    private static func eventCount(inTail tail: [UInt8]) -> UInt64? {
        guard let name = tail.ranges(of: Array("},\"events\":".utf8)).last else { return nil }
        let digits: ArraySlice<UInt8> = tail[name.upperBound...].prefix { $0 != UInt8(ascii: ",") }
        return UInt64(String(decoding: digits, as: UTF8.self))
    }

    /// Keeps the file only if it has its footer, because a proxy may hide a broken connection.
    private mutating func finishParquet(_ file: inout OutputFile, tail: [UInt8]) throws {
        guard tail.suffix(4).elementsEqual("PAR1".utf8),
            let start = tail.ranges(of: Array("{\"export\":{\"rows\":".utf8)).last?.lowerBound
        else { throw Interruption(reason: "the file's footer is missing") }
        let line: [UInt8] = Array(tail[start...].prefix { $0 != 0x0A })
        let (leftOut, countsErasures) = try ReplayRun<OutputFile>.removals(in: line)
        let end = try JSONAnswer(line)
        eventCount = end.member("export", end.document.root).flatMap {
            UInt64(end.text("rows", $0))
        }
        try file.finish()
        var export = EventExport(.parquet, ofAdministration: false)
        export.report(leftOut)
        export.countsErasures = countsErasures
        let parts: [String] = [Counted.text(eventCount ?? 0, "row")] + export.caveats
        StandardStream.error.write("\(path): \(parts.joined(separator: "; "))\n")
    }

    private mutating func fetch() throws {
        var hasBegun: Bool = false
        do {
            let seconds: UInt64 = Self.signingSeconds + (isComplete ? Self.searchSeconds : 0)
            var waiting: HTTPRequest = request
            waiting.headers.append(("Prefer", "wait=\(Self.signingSeconds)"))
            let head = try client.send(
                waiting,
                idleNanoseconds: seconds * 1_000_000_000 + HTTPClient.idleNanoseconds)
            guard head.status == 200 else {
                let body = try client.collectBody(limit: HTTPClient.answerLimit)
                let refusal = ServiceRefusal(head, body, givenFlags: client.givenFlags)
                guard refusal.isTransient else { throw refusal.failure }
                damage.noteFailure(refusal)
                throw Interruption(
                    reason: refusal.description, retryAfterSeconds: refusal.retryAfterSeconds)
            }
            try request.validateResponse(head)
            hasBegun = true
            var file = try OutputFile(finishing: path)
            defer { file.discardUnfinished() }
            var byteCount = 0
            var bytes: [UInt8] = []
            var tail: [UInt8] = []
            while try client.readBody(into: &bytes) {
                try file.write(bytes, 0..<bytes.count)
                byteCount += bytes.count
                if tail.count > 2 * Self.tailBytes { tail.removeFirst(tail.count - Self.tailBytes) }
                tail += bytes
                bytes.removeAll(keepingCapacity: true)
                guard byteCount > mostByteCount else { continue }
                mostByteCount = byteCount
                damage.noteProgress()
                patience.progress()
            }
            tail = tail.suffix(Self.tailBytes)
            guard !isParquet else { return try finishParquet(&file, tail: tail) }
            try file.finish()
            eventCount = Self.eventCount(inTail: tail)
            report(byteCount: byteCount, lacksUnsigned: head.value("daybook-unsigned") != nil)
        } catch let failure as HTTPFailure {
            if hasBegun { damage.noteBreak() } else { damage.noteFailure(nil) }
            throw Interruption(reason: "\(failure)")
        } catch let error as SystemError {
            throw CommandFailure(.local, "\(error)")
        }
    }
}
