import HTTPWire
import JSON
import Linux

/// What became of the events of one run.
enum RunDelivery: Equatable, Sendable {
    case recorded
    /// Sending them again would not help.
    case refused(String)
    /// They must be sent again.
    case deferred(CommandFailure)

    /// Why they must be sent again.
    var failure: CommandFailure? {
        if case .deferred(let failure) = self { failure } else { nil }
    }

    /// From the response's line for each of its events.
    init(_ answers: [LineAnswer]) {
        self = .recorded
        for answer in answers {
            switch answer {
            case .recorded, .duplicate, .erased: continue
            case .unreadable(let reason): self = .refused(reason)
            case .transient(let refusal), .fatal(let refusal): self = .deferred(refusal.failure)
            case .refused(let refusal):
                // A later revision is there already.
                if refusal.faults.count == 1,
                    refusal.faults[0].hasPrefix("expected_revision: conflict")
                {
                    continue
                }
                let isPermanent: Bool = [400, 403, 413].contains(refusal.code)
                self = isPermanent ? .refused(refusal.description) : .deferred(refusal.failure)
            }
            return
        }
    }
}

/// The requests of `daybook run`.
final class JobClient {
    /// Bytes of a response. A longer one counts as none.
    private static let responseLimit: Int = 4 * 1_024 * 1_024

    let destination: SpoolDestination
    private let client: HTTPClient
    private let idleNanoseconds: UInt64

    init(_ connection: JobConnection, idleSeconds: UInt64 = 10) throws(CommandFailure) {
        let gateways: Gateways = try connection.gateways.get()
        destination = connection.destination
        idleNanoseconds = idleSeconds * 1_000_000_000
        do {
            client = try HTTPClient(
                gateways.endpoints, token: gateways.token, security: try gateways.security())
        } catch {
            throw CommandFailure(.local, "\(error)")
        }
    }

    /// Posts the events of all runs in one request. A gateway that cannot record any of them is passed
    /// over while there are others.
    func post(_ runs: [[[UInt8]]]) throws(CommandFailure) -> [RunDelivery] {
        for _ in client.endpoints.dropFirst() {
            let deliveries: [RunDelivery] = try postOnce(runs)
            guard deliveries.allSatisfy({ $0.failure?.code == .notReady }) else {
                return deliveries
            }
            client.turnToNext()
        }
        return try postOnce(runs)
    }

    private func postOnce(_ runs: [[[UInt8]]]) throws(CommandFailure) -> [RunDelivery] {
        let events: [[UInt8]] = Array(runs.joined())
        let (head, body): (HTTPResponseHead, [UInt8]) = try exchange(
            HTTPRequest.events("/v1/events", body: Array(events.joined()), dateOrder: nil))
        guard head.status == 200 else { throw ServiceRefusal(head, body).failure }
        let lines: [ArraySlice<UInt8>] = body.split(separator: 0x0A)
        var answers: ArraySlice<LineAnswer> = lines.compactMap { LineAnswer(Array($0)) }[...]
        guard lines.count == events.count, answers.count == events.count else {
            throw CommandFailure(.notReady, "the response does not match the events that were sent")
        }
        return runs.map { run in
            defer { answers = answers.dropFirst(run.count) }
            return RunDelivery(Array(answers.prefix(run.count)))
        }
    }

    func deliver(_ run: JobRun) -> RunDelivery {
        do throws(CommandFailure) {
            return try post([run.events(application: destination.application)])[0]
        } catch {
            return .deferred(error)
        }
    }

    /// The token's cluster and application, and its user if it is a session. nil if the gateway does
    /// not tell.
    func identity() throws(CommandFailure) -> String? {
        let (head, body): (HTTPResponseHead, [UInt8]) = try exchange(
            HTTPRequest(target: "/v1/self"))
        guard head.status == 200 else {
            let refusal = ServiceRefusal(head, body)
            if refusal.isTransient || refusal.code == 401 { throw refusal.failure }
            return nil
        }
        let json = try JSONAnswer(body)
        let root: Int = json.document.root
        guard json.document.kind(root) == .object, json.member("kind", root) != nil else {
            return nil
        }
        let log: String = LogName(head)?.description ?? "-"
        return "\(log) \(json.text("application", root)) \(json.text("email", root))\n"
    }

    func pause(nanoseconds: UInt64) { client.pause(nanoseconds: nanoseconds) }

    /// A gateway without a cluster is passed over while there are others.
    private func exchange(
        _ request: HTTPRequest
    ) throws(CommandFailure) -> (HTTPResponseHead, [UInt8]) {
        var others: Int = client.endpoints.count - 1
        do throws(HTTPFailure) {
            while true {
                let head: HTTPResponseHead = try client.send(
                    request, idleNanoseconds: idleNanoseconds)
                var body: [UInt8] = []
                while try client.readBody(into: &body, idleNanoseconds: idleNanoseconds) {
                    guard body.count <= Self.responseLimit else {
                        throw HTTPFailure.tooLong(Self.responseLimit)
                    }
                }
                guard client.isWorthAnother, others > 0 else { return (head, body) }
                others -= 1
                client.drop()
            }
        } catch {
            throw CommandFailure(.notReady, "\(error)")
        }
    }
}
