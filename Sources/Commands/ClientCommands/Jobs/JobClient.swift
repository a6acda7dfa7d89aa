import CommandLine
import HTTPWire
import JSON
import Linux

/// The result of sending the events of one run.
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
                if refusal.isConflict { continue }
                let isPermanent: Bool = [400, 403, 413].contains(refusal.code)
                self = isPermanent ? .refused(refusal.description) : .deferred(refusal.failure)
            }
            return
        }
    }
}

/// The requests of `daybook run`.
final class JobClient {
    let destination: SpoolDestination
    /// It does not wait: the spool keeps what could not be sent.
    private let poster: EventPoster

    init(_ connection: JobConnection, idleSeconds: UInt64 = 10) throws(CommandFailure) {
        let gateways: Gateways = try connection.gateways.get()
        destination = connection.destination
        do {
            let client = try HTTPClient(
                gateways.endpoints, token: gateways.token, security: try gateways.security())
            poster = EventPoster(
                client, waitSeconds: 0, idleNanoseconds: idleSeconds * 1_000_000_000)
        } catch {
            throw CommandFailure(.local, "\(error)")
        }
    }

    /// Posts the events of all runs in one request.
    func post(_ runs: [[[UInt8]]]) -> [RunDelivery] {
        let events = Array(runs.joined())
        var answers = [LineAnswer?](repeating: nil, count: events.count)[...]
        var failure: CommandFailure?
        do {
            var pending = PendingLines(events, keepsOrder: false)
            try poster.post(
                &pending,
                as: { .events("/v1/events", body: $0, dateOrder: nil) },
                notice: { _ in },
                settle: { lines, _ in for line in lines { answers[line.index] = line.answer } })
        } catch {
            failure = Self.failure(error)
        }
        return runs.map { run in
            defer { answers = answers.dropFirst(run.count) }
            let known = answers.prefix(run.count).prefix { $0 != nil }.compactMap(\.self)
            let delivery = RunDelivery(known)
            guard let failure, delivery == .recorded, known.count < run.count else {
                return delivery
            }
            return .deferred(failure)
        }
    }

    func deliver(_ run: JobRun) -> RunDelivery {
        post([run.events(application: destination.application)])[0]
    }

    /// The token's cluster and application, and its user if it is a session. nil if the gateway does
    /// not tell.
    func identity() throws(CommandFailure) -> String? {
        let response: EventPoster.Response
        do { response = try poster.exchange(HTTPRequest(target: "/v1/self")) { _ in } } catch {
            throw Self.failure(error)
        }
        if let refusal = response.refusal {
            if refusal.code == 401 { throw refusal.failure }
            return nil
        }
        let json = try JSONAnswer(response.body)
        let root: Int = json.document.root
        guard json.document.kind(root) == .object, json.member("kind", root) != nil else {
            return nil
        }
        let log: String = LogName(response.head)?.description ?? "-"
        return "\(log) \(json.text("application", root)) \(json.text("email", root))\n"
    }

    func pause(nanoseconds: UInt64) { poster.client.pause(nanoseconds: nanoseconds) }

    private static func failure(_ error: any Error) -> CommandFailure {
        (error as? ServiceRefusal)?.failure ?? error as? CommandFailure
            ?? CommandFailure(.notReady, "\(error)")
    }
}
