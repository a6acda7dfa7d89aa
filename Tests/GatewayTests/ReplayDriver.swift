import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Plays the server and the nodes for a `Replay`. Each step returns its actions as short texts.
struct ReplayDriver {
    struct NoReplay: Error { let plan: RequestPlan }

    static let second: UInt64 = 1_000_000_000

    var gateway: TestGateway
    private(set) var replay: Replay
    var wasPaused: Bool = false
    var leaderEnd: Sequence?
    private(set) var query: (consistency: Query.Consistency, slice: SliceRequest, anywhere: Bool)?
    private(set) var headers: [String] = []
    private(set) var body: String = ""
    private(set) var logEnd: Sequence = .zero

    init(_ plan: ReplayPlan, _ gateway: TestGateway) {
        self.gateway = gateway
        replay = Replay(plan, cluster: Identifier(high: 1, low: 2), now: gateway.now)
    }

    /// Plans the request; nothing is asked yet.
    init(
        _ target: String, headers: [(String, String)] = [],
        bearer: String = TestGateway.application.text, gateway: TestGateway = TestGateway()
    ) throws {
        var gateway: TestGateway = gateway
        var request: TestRequest = .get(target, bearer: bearer)
        request.headers += headers
        var plan: RequestPlan = gateway.admit(request).admission
        if case .command(let record) = plan, let next = record.then { plan = next }
        guard case .readLog(let replay as ReplayPlan) = plan else { throw NoReplay(plan: plan) }
        self.init(replay, gateway)
    }

    @discardableResult
    mutating func step(_ input: ReadInput) -> [String] {
        let context = ReaderContext(
            time: Moment(now: gateway.now, wall: gateway.wall), wasPaused: wasPaused,
            leaderEnd: leaderEnd)
        var actions: [ExchangeAction] = []
        replay.step(input, context, gateway.core.state, into: &actions)
        for action in actions { note(action) }
        return actions.compactMap(\.summary)
    }

    @discardableResult
    mutating func start() -> [String] { step(.start(isHead: false)) }

    /// A node's reply with the rows of these sequences.
    @discardableResult
    mutating func reply(_ sequences: [UInt64], next: UInt64, end: UInt64) -> [String] {
        step(.slice(Self.slice(sequences, next: next, end: end)))
    }

    mutating func replyWithDamage() -> [String] {
        var slice = Slice(head: RowsHead(id: 0, outcome: .damaged))
        slice.rows = Array("segment 3".utf8)
        return step(.slice(slice))
    }

    /// Time passes. `isHeard`: the leader keeps sending its status.
    mutating func wait(_ nanoseconds: UInt64, isHeard: Bool = true) {
        gateway.now = gateway.now.advanced(byNanoseconds: nanoseconds)
        if isHeard { gateway.core.state.heardAt = gateway.now }
    }

    static func row(_ sequence: UInt64) -> String { "{\"a\":1,\"sequence\":\(sequence)}\n" }

    static func slice(_ sequences: [UInt64], next: UInt64, end: UInt64) -> Slice {
        var slice = Slice(head: RowsHead(id: 0, outcome: .found))
        (slice.head.next, slice.head.end) = (Sequence(next), Sequence(end))
        slice.matchCount = UInt32(sequences.count)
        slice.places = sequences.map {
            EventPlace(sequence: Sequence($0), startedAt: TestGateway.start)
        }
        slice.rows = Array(sequences.map(row).joined().utf8)
        return slice
    }

    private mutating func note(_ action: ExchangeAction) {
        switch action {
        case .query(let consistency, let slice, let anywhere):
            query = (consistency, slice, anywhere)
        case .begin(let head): headers = head.headers.map { "\($0.0): \($0.1)" }
        case .write(let bytes): body += String(decoding: bytes, as: UTF8.self)
        case .noteLogEnd(let end): logEnd = end
        default: break
        }
    }
}

extension ExchangeAction {
    /// nil for bookkeeping.
    var summary: String? {
        switch self {
        case .query: "query"
        case .fetch: "fetch"
        case .cancelReads: "cancel"
        case .respond(let response): "respond \(response.status)"
        case .refuse(let refusal): "refuse \(refusal.status)"
        case .begin: "begin"
        case .write: "write"
        case .end: "end"
        case .abort: "abort"
        case .forward: "forward"
        case .ask, .askUntil: "ask"
        case .append: "append"
        case .compute: "compute"
        case .carryOut: "carry out"
        case .planAgain: "plan again"
        case .awaitSignature: "await signature"
        case .releaseHeldProof: "release"
        case .deliverProof(let proof, _): "deliver \(String(decoding: proof, as: UTF8.self))"
        case .log(_, let message, let fields):
            (["log"]
                + [("malformed", "malformed"), ("removed", "unproven"), ("expired", "overtaken")]
                .filter { message.contains($0.0) }.map(\.1) + fields.map(\.1)).joined(
                    separator: " ")
        case .noteLogEnd, .countReplayed, .remember, .noteUnread: nil
        }
    }
}

extension TestGateway {
    func step(_ reader: inout any GatewayReader, _ input: ReadInput) -> [ExchangeAction] {
        let context = ReaderContext(
            time: Moment(now: now, wall: wall), wasPaused: false, leaderEnd: nil)
        var actions: [ExchangeAction] = []
        reader.step(input, context, core.state, into: &actions)
        return actions
    }
}
