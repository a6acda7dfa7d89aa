import HTTPWire
import Linux

/// Fetches an export that proves its period, as the gateway makes it: whole, or once more from the beginning.
struct ProofDownload {
    private struct Interruption: Error {
        let reason: String
        var retryAfterSeconds: UInt64?
    }

    /// For how long the gateway is asked to wait until the period is signed: each attempt goes on record.
    private static let signingSeconds: UInt64 = 90

    let client: HTTPClient
    let target: String
    let path: String
    var patience: Patience
    /// Of the attempt that got furthest. The same bytes once more are no progress.
    var mostByteCount = 0

    mutating func carryOut() throws {
        while true {
            do {
                let byteCount = try fetch()
                StandardStream.error.write("\(path): \(byteCount) bytes\n")
                return
            } catch let interruption as Interruption {
                let pause = patience.pause(
                    now: Clock.monotonicNanoseconds(),
                    retryAfterSeconds: interruption.retryAfterSeconds)
                guard let pause else {
                    throw CommandFailure(
                        .notReady,
                        Printable.text("no progress for too long (\(interruption.reason))"))
                }
                client.pause(nanoseconds: pause)
            }
        }
    }

    private mutating func fetch() throws -> Int {
        do {
            let head = try client.send(
                HTTPRequest(target: target, headers: [("Prefer", "wait=\(Self.signingSeconds)")]),
                idleNanoseconds: Self.signingSeconds * 1_000_000_000 + HTTPClient.idleNanoseconds)
            guard head.status == 200 else {
                let body = try client.collectBody(limit: HTTPClient.answerLimit)
                let refusal = ServiceRefusal(head, body)
                guard refusal.isTransient else { throw refusal.failure }
                throw Interruption(
                    reason: refusal.description, retryAfterSeconds: refusal.retryAfterSeconds)
            }
            var file = try OutputFile(finishing: path)
            var byteCount = 0
            var bytes: [UInt8] = []
            while try client.readBody(into: &bytes) {
                try file.write(bytes, 0..<bytes.count)
                byteCount += bytes.count
                bytes.removeAll(keepingCapacity: true)
                guard byteCount > mostByteCount else { continue }
                mostByteCount = byteCount
                patience.progress(now: Clock.monotonicNanoseconds())
            }
            try file.finish()
            return byteCount
        } catch let failure as HTTPFailure {
            throw Interruption(reason: "\(failure)")
        } catch let error as SystemError {
            throw CommandFailure(.local, "\(error)")
        }
    }
}
