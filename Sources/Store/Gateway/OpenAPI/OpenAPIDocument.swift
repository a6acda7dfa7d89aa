import HTTPWire
import JSON
import Records

/// The description of all routes, as OpenAPI 3.1: of the table that serves, and of nothing else.
package enum OpenAPIDocument {
    private static let description =
        "Paths match byte for byte. Under `/api/`, a path or method that no route takes is 500 "
        + "`route-non-existent`. Parameters of the compatible surface come from the JSON body and from "
        + "the query string; the body wins. Unknown parameters are refused. Posting events, logging in "
        + "and out, registering, pings, health and metrics only name them in the header "
        + "`Daybook-Ignored-Parameters`, unless the request has `strict=true`. "
        + "Lengths count bytes of UTF-8. "
        + "A session acts for the application in the header `Daybook-Application`, if there is one. "
        + "Every response names its log in the header `Daybook-Log`, and a restore makes a new log. "
        + "Later releases may add fields to responses, and words to an `x-extensible-enum`."

    /// The document, as JSON.
    package static func json(version: String, routes: [Route]) -> [UInt8] {
        let document: JSONObject = [
            "openapi": "3.1.0",
            "info": JSONObject(["title": "Daybook", "version": version, "description": description]
            ),
            "servers": [JSONObject(["url": "/"])], "paths": paths(routes),
            "components": components(routes),
        ]
        return document.jsonBytes
    }

    private static func paths(_ routes: [Route]) -> JSONObject {
        var paths: JSONObject = [:]
        var seen: Set<String> = []
        for path in routes.map(\.path.template) where seen.insert(path).inserted {
            var item: JSONObject = [:]
            for route in routes where route.path.template == path {
                for method in route.methods {
                    item.add(method.name.lowercased(), Operation(route: route, method: method).json)
                }
            }
            paths.add(path, item)
        }
        return paths
    }

    private static func components(_ routes: [Route]) -> JSONObject {
        let used: [Schema] =
            [Problem.schema] + Envelope.refusalCodes.map(Envelope.schema(refusal:))
            + routes.flatMap { $0.namedResponses.map(\.schema) }
        var schemas: JSONObject = [:]
        var names: Set<String> = []
        for (name, schema) in used.flatMap(\.components) where names.insert(name).inserted {
            schemas.add(name, schema.json(of: [name]))
        }
        let schemes: JSONObject = [
            "bearer": JSONObject(["type": "http", "scheme": "bearer"]),
            "token": JSONObject(["type": "apiKey", "in": "query", "name": "token"]),
        ]
        return ["schemas": schemas, "securitySchemes": schemes]
    }
}

/// One method of one route.
private struct Operation {
    let route: Route
    let method: HTTPMethod

    private var isCompatible: Bool { route.surface == .compatible }

    /// The name under which all methods of the route are described.
    private var name: String { route.operationName(route.methods[0]) }
    private var example: OperationExample? { OperationExample.all[route.operationName(method)] }

    var json: JSONObject {
        let needs = route.permission.map { "Needs `\($0.resource)/\($0.action)`." }
        let sentences: [String?] = [needs, Descriptions.text(of: name, in: ["operations"])]
        let query = route.query + [NativeParameter.strict]
        return [
            "operationId": route.operationName(method), "summary": route.summary,
            "description": sentences.compactMap(\.self).joined(separator: " "),
            // Only one: generators repeat an operation for each tag, which Go does not compile.
            "tags": [route.tag],
            "x-streaming": route.options.contains(.streaming) ? true : nil,
            "x-recorded": route.isRecorded ? true : nil,
            "x-destructive": route.options.contains(.destructive) ? true : nil,
            "security": security, "parameters": query.map(parameter) + [Self.logParameter],
            "requestBody": body,
            "responses": responses,
        ]
    }

    private var security: [JSONObject] {
        guard route.needsToken, route.access != .pingKey else { return [] }
        let scopes: [String] = []
        return isCompatible ? [["bearer": scopes], ["token": scopes]] : [["bearer": scopes]]
    }

    // MARK: What is sent

    private static let logParameter: JSONObject = [
        "name": "Daybook-Log", "in": "header",
        "description": "the log that an earlier response named; any other gives 409 `other-log`",
        "schema": Schema.text().json(),
    ]

    private func parameter(_ parameter: NativeParameter) -> JSONObject {
        [
            "name": "\(parameter.name)", "in": parameter.place.rawValue,
            "description": "\(parameter.summary)",
            "required": parameter.place == .path ? true : nil, "schema": parameter.schema.json(),
            "example": example?.parameters["\(parameter.name)"],
        ]
    }

    private var body: JSONObject? {
        let content: [(mediaType: String, schema: Schema)]
        switch route.body {
        case .none: return nil
        case .parameters: content = [("application/json", parameters)]
        case .sensitive: content = [("text/plain", .base64(parameters))]
        case .output:
            guard method == .post else { return nil }
            content = [("text/plain", .text())]
        case .events:
            // Generated clients take the first schema, and send it as JSON whatever its media type.
            content = [
                ("application/json", .array(.parameters([]))),
                ("application/x-ndjson", .text()),
            ]
        }
        let shared: [String] =
            route.label.hasSuffix("/index") ? ["index", "compatible"] : ["compatible"]
        let owners: [String] = [name] + (isCompatible ? shared : [])
        let types: JSONObject = Self.mediaTypes(content, of: owners, example: example?.request)
        return ["required": route.body != .output, "content": types]
    }

    /// The parameters of the body. The token may come by header, so that none has to be there.
    private var parameters: Schema {
        .parameters(
            route.parameters.map { parameter in
                .init(
                    name: parameter.name.text, schema: parameter.schema,
                    isRequired: parameter.isRequired && parameter.name != .token)
            })
    }

    private static func mediaTypes(
        _ content: [(mediaType: String, schema: Schema)], of owners: [String] = [],
        example: OperationExample.Body?
    ) -> JSONObject {
        var object: JSONObject = [:]
        for (mediaType, schema) in content {
            object.add(
                mediaType,
                JSONObject([
                    "schema": schema.json(of: owners), "example": example?.json(as: mediaType),
                ]))
        }
        return object
    }

    // MARK: What is answered

    private var responses: JSONObject {
        var object: JSONObject = [:]
        for code in route.codes { object.add("\(code)", response(code)) }
        return object
    }

    private func response(_ code: Int) -> JSONObject {
        var described: JSONObject = [:]
        for (name, isRequired) in [("Daybook-Log", true)] + headers(code) + handlingHeaders(code) {
            let header: JSONObject = [
                "description": Descriptions.text(of: name, in: ["headers"]), "required": isRequired,
                "schema": Schema.text().json(),
            ]
            described.add(name, header)
        }
        let hasBody = method != .head && code != 204
        let shown: OperationExample.Body? = code == 200 ? example?.response : nil
        return [
            "description": Self.words(code), "headers": described,
            "content": hasBody ? Self.mediaTypes(content(code), example: shown) : nil,
        ]
    }

    private func content(_ code: Int) -> [(mediaType: String, schema: Schema)] {
        if code == 200 || code == 503 && route.options.contains(.unreadyLikeSuccess) {
            return route.namedResponses
        }
        let problem = ("application/problem+json", Problem.schema)
        if route.hasLines(code) {
            return route.namedResponses + (code == 422 ? [] : [problem])
        }
        guard isCompatible, Envelope.refusalCodes.contains(code) else { return [problem] }
        let refusal = ("application/json", Envelope.schema(refusal: code))
        // What is no HTTP request is refused before there is a route.
        return code == 400 ? [refusal, problem] : [refusal]
    }

    private func handlingHeaders(_ code: Int) -> [(name: String, isRequired: Bool)] {
        var names: [String] = route.hasLines(code) ? ["Daybook-Events"] : []
        if code == 200 { names += ["Preference-Applied", "Daybook-Ignored-Parameters"] }
        func confirms(_ name: ParameterName) -> Bool {
            guard code == 200 else { return false }
            return route.query.contains { "\($0.name)" == name.text }
                || route.parameters.contains { $0.name == name }
        }
        if confirms(.queryTime) { names += ["Daybook-Query-Time", "Daybook-Query-Hint"] }
        if [.query, .from, .asOf].contains(where: confirms) { names.append("Daybook-Times-Read") }
        if code == 200, route === CopyRoutes.entries {
            names += ["Daybook-Last-Index", "Daybook-Next-Sequence"]
        }
        if confirms(.asOf) { names.append("Daybook-As-Of") }
        if confirms(.writtenBy) { names.append("Daybook-Written-By") }
        if code == 200, route.parameters.contains(where: { $0.name == .revisions }) {
            names.append("Daybook-Revisions")
        }
        return names.map { (name: $0, isRequired: false) }
    }

    private func headers(_ code: Int) -> [(name: String, isRequired: Bool)] {
        switch code {
        case 200:
            [
                ("stale", "Daybook-Stale-Age"), ("from", "Daybook-End"),
                ("complete", "Daybook-Complete"), ("from", "Daybook-Expired-Before"),
                ("from", "Daybook-Expired-Through"), ("from", "Daybook-May-Lack"),
                ("history", "Daybook-May-Lack"), ("removals", "Daybook-Removals"),
                ("fields", "Daybook-Fields"), ("from", "Daybook-Expired-In-Period"),
                ("newest", "Daybook-From"),
            ]
            .filter { parameter, _ in route.query.contains { "\($0.name)" == parameter } }
            .map { _, header in (header, false) }
        case 401: isCompatible ? [] : [("WWW-Authenticate", true)]
        case 429, 503: [("Retry-After", true)]
        default: []
        }
    }

    private static func words(_ code: Int) -> String {
        code == 200 ? "Done" : "\(HTTPStatus.reason(code))"
    }
}

extension Route {
    /// Whether a bulk post can have this status with a line for each event.
    fileprivate func hasLines(_ code: Int) -> Bool {
        body == .events && [200, 401, 422, 503].contains(code)
    }

    /// The statuses that its answers may have.
    var codes: [Int] {
        // Those of HTTP itself: a request that is none, and too long a one. 409: another log.
        var codes: Set = [200, 400, 409, 414, 429, 431]
        if needsToken { codes.formUnion([401, 500, 503]) }
        if permission != nil { codes.formUnion([403, 404]) }
        if access == .pingKey { codes.remove(401) }
        if body != .none, body != .output { codes.insert(413) }
        if body == .events { codes.insert(422) }
        if surface == .compatible { codes.formUnion([500, 503]) }
        codes.formUnion(extraStatuses)
        return codes.sorted()
    }
}

extension RouteParameter {
    var schema: Schema {
        switch kind {
        case .text(let limit, let isName): isName ? .name(limit) : .text(limit)
        case .flag: .flag
        case .integer: .integer(0...UInt64(Int64.max))
        case .texts: .array(.text(255))
        case .filters: .array(.text(GatewayLimits.filterBytes))
        case .values: .array(.any)
        case .view, .rowView: .choice(kind.viewNames ?? [])
        case .time: .text(Limits.wordedTimeBytes)
        case .moment: .text(64)
        }
    }
}

extension NativeParameter {
    var schema: Schema {
        switch kind {
        case .text: .text()
        case .time, .moment: .text(64)
        case .flag: .flag
        case .number(let limit): .integer(0...limit)
        case .words(let words): .choice(words)
        }
    }
}
