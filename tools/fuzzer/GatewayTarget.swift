import Bytes
import Crypto
import Gateway
import HTTPWire
import JSON
import Ledger
import PeerWire
import Records

/// Requests as the gateway judges them: whatever comes, the answer can be read, what goes to the leader
/// is a record, and nobody is let in whose token the directory does not have.
@MainActor enum GatewayTarget {
    private static let secret = [UInt8](repeating: 1, count: TokenText.secretByteCount)
    private static let moment = Moment(
        now: Instant(nanoseconds: 1_000_000_000),
        wall: Timestamp(microseconds: 1_790_000_000_000_000))
    private static let strange = core(Directory())
    /// Knows `dbk_app_0000000000000001_AQEB…` and the same of an administrator with the id 2.
    private static let known: GatewayCore = {
        var directory = Directory()
        for (id, kind, application) in [
            (1 as UInt64, TokenKind.application, "planox2"), (2, .administrator, ""),
        ] {
            directory.insert(
                TokenRow(
                    id: TokenID(id), kind: kind, application: application, name: "",
                    permissions: ["*"], secretDigest: SHA256().hash(secret),
                    createdAt: Timestamp(microseconds: 1), revokedAt: nil))
        }
        return core(directory)
    }()

    private static func core(_ directory: Directory) -> GatewayCore {
        var settings = GatewaySettings()
        settings.requestsPerSecondPerAddress = nil
        settings.requestsPerSecondPerToken = nil
        var core = GatewayCore(router: .standard, settings: settings, seed: 1)
        core.state.directory = directory
        core.state.heardAt = moment.now
        return core
    }

    /// The input is a request without the length of its body; JSON for a sensitive route is encoded here.
    private static func request(_ input: [UInt8]) -> [UInt8] {
        let end = Array("\r\n\r\n".utf8)
        let last = max(input.count - end.count, 0)
        guard
            let place = (0..<last).first(where: { input.span.equals(end.span, in: $0..<($0 + 4)) })
        else { return input }
        var body = Array(input[(place + end.count)...])
        let isText = String(decoding: input[..<place], as: UTF8.self).contains("text/plain")
        if isText, body.first == UInt8(ascii: "{") { body = Array(Base64.encode(body).utf8) }
        return input[..<place] + Array("\r\nContent-Length: \(body.count)".utf8) + end + body
    }

    static func run(_ input: [UInt8]) {
        let request = request(input)
        for (core, isKnown) in [(known, true), (strange, false)] {
            var core = core
            var connection = HTTPConnection(now: 0)
            connection.receive(request.span, now: 0)
            while judgeNext(&connection, &core, isKnown) {}
        }
    }

    /// False when nothing more comes of the connection.
    private static func judgeNext(
        _ connection: inout HTTPConnection, _ core: inout GatewayCore, _ isKnown: Bool
    ) -> Bool {
        switch connection.advance(now: 0) {
        case .needsBytes, .closed, .malformed: return false
        case .head:
            let limit = Router.standard.bodyLimit(
                connection.head.method, path: connection.head.path, in: connection.bytes.span)
            connection.admitBody(limit: limit, now: 0)
        case .bodyTooLarge: return false
        case .request:
            judge(connection, &core, isKnown)
            connection.respond(status: 200, contentType: nil, body: [UInt8]().span, now: 0)
            connection.didWrite(connection.pendingOutput, now: 0)
        }
        return true
    }

    private static func judge(
        _ connection: borrowing HTTPConnection, _ core: inout GatewayCore, _ isKnown: Bool
    ) {
        var incoming = IncomingRequest(
            head: connection.head, body: connection.body, isOversized: false, id: "r", time: moment,
            randomBytes: { [UInt8](repeating: 7, count: Entropy.byteCount) })
        incoming.isEncrypted = true
        let (plan, route) = core.plan(incoming, in: connection.bytes.span)
        var admission = plan
        if case .hash(let work) = admission {
            admission = work.resume(
                digest: [UInt8](repeating: 0, count: PasswordHash.digestByteCount),
                at: moment,
                requestID: "r", core.state, &core.features.rateLimits)
        }
        switch admission {
        case .respond(let answer): check(answer)
        case .live, .ready, .member, .metrics, .askProvider: break
        // The metrics look up the age of each reader's oldest unread revision.
        case .readLog where route?.label == "GET /metrics": break
        case .append:
            precondition(isKnown, "let in without a token")
            checkRecords(core.features.events.draft)
        case .bulk(let credential, let options), .dryRun(let credential, let options):
            precondition(isKnown, "let in without a token")
            readEvents(connection, credential, options, &core)
        default: precondition(isKnown, "let in without a token")
        }
    }

    /// What is said in JSON is JSON.
    private static func check(_ answer: Response) {
        guard answer.contentType != nil, answer.body.count < 16_384 else { return }
        var document = JSONDocument()
        precondition(
            (try? document.parse(answer.body.span)) != nil,
            "an answer of \(answer.status): \(String(decoding: answer.body, as: UTF8.self))")
    }

    private static func checkRecords(_ draft: [UInt8]) {
        let record = try? RecordView(decoding: draft.span, at: 0, end: draft.count)
        precondition(record != nil, "a draft that is no record")
    }

    private static func readEvents(
        _ connection: borrowing HTTPConnection, _ credential: Credential,
        _ options: BulkOptions, _ core: inout GatewayCore
    ) {
        let isArray = BulkParsing.isArray(connection.head, connection.bytes.span)
        guard
            var bulk = try? BulkParsing(
                connection.bytes, in: connection.body, isArray: isArray, credential: credential,
                options: options),
            (try? bulk.check()) != nil
        else { return }
        while true {
            core.features.events.draft.removeAll(keepingCapacity: true)
            switch bulk.nextEvent(in: &core) {
            case .end: return
            case .refused: break
            default: checkRecords(core.features.events.draft)
            }
        }
    }
}
