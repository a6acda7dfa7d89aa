package import HTTPWire

/// One route: how it is matched, who may use it, how it is documented, and its handler.
package final class Route: Sendable {
    /// `compatible`: `/api/v1/RESOURCE/VERB`, with the envelope. `native`: everything else.
    package enum Surface: Sendable { case compatible, native }
    package typealias Permission = (resource: String, action: String)

    /// Decides what to do for a request that has passed every check of `GatewayCore.plan`. The span
    /// holds the request's bytes; for a `sensitive` body, the decoded body alone.
    typealias Handler =
        @Sendable (inout Request, Span<UInt8>, GatewayState, inout FeatureState) throws(Refusal) ->
        RequestPlan
    /// Throws the refusal that a user would get from a route that acts on that user alone.
    typealias SelfServiceCheck = @Sendable (Credential, GatewayState) throws(Refusal) -> Void

    package enum Access: Sendable {
        /// No token is needed.
        case open
        /// A token, or a session of a user with a record.
        case credential
        /// Also sessions of users without a record. The handler checks the permission, because
        /// acting on oneself needs none.
        case anySession
        /// A ping key in the path, and nothing else.
        case pingKey
    }

    package enum Body: Sendable {
        case none
        /// `application/json`: an object of parameters.
        case parameters
        /// `text/plain`: the same in base64, so that logs and proxies do not show it.
        case sensitive
        /// `application/x-ndjson`, or `application/json` with an array.
        case events
        /// A job's output, of any media type. One over the limit is left unread, and is no error.
        case output
    }

    struct Options: OptionSet {
        let rawValue: UInt16

        /// The response comes in pieces, for as long as it takes.
        static let streaming: Options = .init(rawValue: 1 << 0)
        /// It removes something, or changes the cluster's nodes or rules.
        static let destructive: Options = .init(rawValue: 1 << 1)
        /// It needs no token where the gateway publishes the tree.
        static let publishable: Options = .init(rawValue: 1 << 2)
        /// The path parameter may contain slashes.
        static let restOfPath: Options = .init(rawValue: 1 << 3)
        /// It is served although no leader was heard.
        static let servedWithoutLeader: Options = .init(rawValue: 1 << 4)
        /// The same, but only with `stale=true`.
        static let staleWithoutLeader: Options = .init(rawValue: 1 << 5)
        /// Sessions need no permission: the handler shows them what is their own.
        static let sessionsSeeOwn: Options = .init(rawValue: 1 << 6)
        /// With `anySession`: the permission can be granted, to act on other users.
        static let grantable: Options = .init(rawValue: 1 << 7)
        /// A 503 has the media type of a success.
        static let unreadyLikeSuccess: Options = .init(rawValue: 1 << 8)
        /// Despite its method it changes nothing that administrators set, so it needs no record.
        static let unrecorded: Options = .init(rawValue: 1 << 9)
        /// A refusal loses an event, so repeated ones become a finding.
        static let recordsEvents: Options = .init(rawValue: 1 << 10)
        /// It ignores unknown parameters unless the request is strict. All other routes refuse them.
        static let lenient: Options = .init(rawValue: 1 << 11)
        /// It needs no token, and shows more with one.
        static let optionalToken: Options = .init(rawValue: 1 << 12)
        /// Each post can bring a request from every reader, so such requests give way to others.
        static let givesWay: Options = .init(rawValue: 1 << 13)
    }

    package let surface: Surface
    package let methods: [HTTPMethod]
    let path: RoutePath
    package let body: Body
    /// Also the name by which it is withdrawn. nil: any valid token will do.
    package let permission: Permission?
    package let access: Access
    /// Those of the body, in the order in which their errors are listed.
    package let parameters: [RouteParameter]
    /// Those of a native route's path and query.
    package let query: [NativeParameter]
    let options: Options
    let summary: String
    /// The content of a successful response.
    let response: ResponseContent
    /// HTTP statuses besides those that follow from the other fields.
    let extraStatuses: [Int]
    let selfServiceCheck: SelfServiceCheck?
    let handler: Handler
    /// Its name in messages.
    package let label: String

    package var needsToken: Bool { access != .open }
    package var recordsEvents: Bool { options.contains(.recordsEvents) }
    package var givesWay: Bool { options.contains(.givesWay) }

    /// The kind of thing that its path names, if it has a parameter.
    var pathObject: PathObject? { query.first { $0.place == .path }?.object }

    /// Whether each success leaves an administrative event. A test walks all such routes.
    var isRecorded: Bool {
        let reads = ["read", "index", "history", "counts"].contains { label.hasSuffix("/" + $0) }
        return !methods.contains(.get) && body != .events && !options.contains(.unrecorded)
            && !(surface == .compatible && reads)
    }

    /// Whether a request needs no parameter but its token.
    var requiresOnlyToken: Bool {
        needsToken && parameters.allSatisfy { !$0.isRequired || $0.name == .token }
    }

    package var bodyLimit: Int {
        body == .events ? GatewayLimits.bulkBodyBytes : GatewayLimits.bodyBytes
    }

    /// A native route. `path` may have one `{name}`, which `query` describes. The token comes in the
    /// header, and the handler reads a body with `Request.readBody`.
    init(
        _ methods: [HTTPMethod], _ path: String, summary: String, permission: Permission?,
        access: Access = .credential, query: [NativeParameter] = [], body: Body = .none,
        parameters: [RouteParameter] = [], options: Options = [], response: ResponseContent,
        extraStatuses: [Int] = [], handler: @escaping Handler
    ) {
        precondition(
            permission == nil || access == .credential,
            "nothing would check the permission of \(path)")
        surface = .native
        self.methods = methods
        self.path = RoutePath(path, takesSlashes: options.contains(.restOfPath))
        self.body = body
        self.permission = permission
        self.access = access
        self.parameters = parameters
        self.query = query
        self.options = options
        self.summary = summary
        self.response = response
        self.extraStatuses = extraStatuses
        selfServiceCheck = nil
        self.handler = handler
        label = "\(methods[0].name) \(self.path.label)"
    }

    /// A compatible route, `POST /api/v1/RESOURCE/VERB`. It needs the permission `RESOURCE/VERB`,
    /// unless `permittedBy` names another verb. `data` describes that member of the envelope.
    init(
        compatible resource: String, _ verb: String, summary: String,
        permittedBy permittedVerb: String? = nil, access: Access = .credential,
        body: Body = .parameters, parameters: [RouteParameter], options: Options = [], data: Schema,
        selfServiceCheck: SelfServiceCheck? = nil, handler: @escaping Handler
    ) {
        surface = .compatible
        methods = verb == "update" ? [.post, .put] : [.post]
        path = RoutePath("/api/v1/\(resource)/\(verb)", takesSlashes: false)
        self.body = body
        permission = (resource, permittedVerb ?? verb)
        self.access = access
        self.parameters = parameters + (access == .open ? [] : RouteParameter.common)
        query = []
        self.options = options
        self.summary = summary
        response = .json(Envelope.schema(data: data))
        extraStatuses = []
        self.selfServiceCheck = selfServiceCheck
        self.handler = handler
        label = "\(resource)/\(verb)"
    }

    /// The declaration of a parameter of the body.
    func parameter(_ name: ParameterName) -> RouteParameter {
        guard let found = parameters.first(where: { $0.name == name }) else {
            preconditionFailure("\(label) does not declare \(name.text)")
        }
        return found
    }
}

/// The media types of a response, each with its schema. Generated clients expect the first.
struct ResponseContent: Sendable {
    let types: [(mediaType: String, schema: Schema)]

    static func json(_ schema: Schema) -> ResponseContent {
        ResponseContent(types: [("application/json", schema)])
    }

    static func media(_ mediaType: String) -> ResponseContent {
        let schema: Schema =
            switch mediaType {
            case "application/x-ndjson": .lines
            case _ where mediaType.hasPrefix("text/"): .text()
            default: .binary
            }
        return ResponseContent(types: [(mediaType, schema)])
    }

    static func + (left: ResponseContent, right: ResponseContent) -> ResponseContent {
        ResponseContent(types: left.types + right.types)
    }
}

extension HTTPMethod {
    package var name: String {
        switch self {
        case .get: "GET"
        case .head: "HEAD"
        case .post: "POST"
        case .put: "PUT"
        case .delete: "DELETE"
        case .options: "OPTIONS"
        case .other: "?"
        }
    }
}
