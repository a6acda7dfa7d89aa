import Bytes
import Crypto
package import HTTPWire
package import Records

/// A request that has passed the checks, as its handler sees it. Its bytes are a separate parameter,
/// because a span cannot be stored.
struct Request {
    let route: Route
    let head: HTTPHead
    let body: Range<Int>
    /// The body was not read. Only a route that takes `output` gets such a request.
    let isOversized: Bool
    let id: String
    let time: Moment
    /// `anonymous` on a route that needs none.
    var credential: Credential
    /// The source that login attempts are counted against.
    let source: RequestSource
    let clientAddress: ClientAddress
    let isEncrypted: Bool
    /// The query parameters of a native route.
    let query: NativeQuery
    /// Those of the body, with the errors found so far. A compatible route's include the query.
    var parameters: ParameterReader
    let hash: SHA256
    let randomBytes: () -> [UInt8]
    var memo: RequestMemo
    /// nil on the routes that record events, which have no conditions.
    let timesRead: TimesRead?
    private var drawnEntropy: Entropy?
    private var knownCommandID: Identifier?

    init(
        route: Route, incoming: IncomingRequest, credential: Credential, source: RequestSource,
        query: NativeQuery, hash: SHA256
    ) {
        self.route = route
        head = incoming.head
        body = incoming.body
        isOversized = incoming.isOversized
        id = incoming.id
        time = incoming.time
        randomBytes = incoming.randomBytes
        self.credential = credential
        self.source = source
        clientAddress = incoming.source.address
        isEncrypted = incoming.isEncrypted
        self.query = query
        memo = incoming.memo
        timesRead = route.recordsEvents ? nil : TimesRead()
        self.hash = hash
        parameters = ParameterReader(route: route)
    }

    /// Parses the JSON body of a native route into `parameters`.
    mutating func readBody(_ bytes: Span<UInt8>) throws(Refusal) {
        try parameters.set.read(bytes, body: body, query: nil)
    }

    /// The value of the path's parameter, percent-decoded. A plus sign stands for itself.
    func pathParameter(_ bytes: Span<UInt8>) throws(Refusal) -> [UInt8] {
        guard let value = Self.percentDecoded(bytes.copy(route.path.parameter(in: head.path)))
        else {
            throw Refusal(.invalidParam, "The path is not well-formed percent-encoding.")
        }
        return value
    }

    /// Random values for this request: the same at every call.
    mutating func entropy() -> Entropy {
        let entropy: Entropy = drawnEntropy ?? Entropy(randomBytes())
        drawnEntropy = entropy
        return entropy
    }

    /// The id of the request's command: random, or derived from `Idempotency-Key`, so that a repeated
    /// request gets the first result. The same key with another target or body is another command.
    ///
    /// The log keeps the id, and a body may hold a password. So the credential's secret is hashed
    /// too, and nobody else can try passwords against the id.
    mutating func commandID(_ bytes: Span<UInt8>) -> Identifier {
        if let knownCommandID { return knownCommandID }
        var id: Identifier = entropy().request
        if let key = head.value("idempotency-key", in: bytes) {
            hash.begin()
            hash.update(bytes, in: body)
            let digest: [UInt8] = hash.finish()
            let target: Range<Int> = head.path.lowerBound..<(head.query ?? head.path).upperBound
            let input: [UInt8] = credential.text + bytes.copy(target) + [0] + bytes.copy(key)
            id = Identifier(hash.hash(input + digest).span, at: 0)
        }
        knownCommandID = id
        return id
    }

    /// The objects `session` and `application` that `ParameterReader.readViews` found asked for.
    func views(_ state: GatewayState) -> Views {
        Views(parameters.views, of: credential, state)
    }

    /// A native error that is not one of the contract's statuses.
    func problem(_ status: Int, _ slug: String, _ detail: String) -> RequestPlan {
        .respond(.problem(status, slug, detail, id))
    }

    /// nil unless the result is UTF-8 and not empty.
    private static func percentDecoded(_ text: [UInt8]) -> [UInt8]? {
        guard let decoded = PercentEncoding.decode(text) else { return nil }
        let isText = UTF8Validation.firstDefect(decoded.span, in: 0..<decoded.count) == nil
        return isText && !decoded.isEmpty ? decoded : nil
    }
}

/// A request as the server has it, before any check.
package struct IncomingRequest {
    let head: HTTPHead
    let body: Range<Int>
    /// The body is over the route's limit, and was not read.
    let isOversized: Bool
    let id: String
    let source: RequestSource
    let time: Moment
    /// Gives `Entropy.byteCount` random bytes.
    let randomBytes: () -> [UInt8]
    /// Whether the connection to this gateway uses TLS.
    package var isEncrypted: Bool = false
    package var memo: RequestMemo = .init()

    package init(
        head: HTTPHead, body: Range<Int>, isOversized: Bool, id: String,
        source: RequestSource = .local, time: Moment, randomBytes: @escaping () -> [UInt8]
    ) {
        self.head = head
        self.body = body
        self.isOversized = isOversized
        self.id = id
        self.source = source
        self.time = time
        self.randomBytes = randomBytes
    }
}
