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
        + logDescription
    private static let logDescription: String =
        "Every response names its log in the header `Daybook-Log`, and a restore makes a new log. "
        + "Any request may send the header back, and gets 409 `other-log` from any other log."

    /// The document, as JSON.
    package static func json(version: String, routes: [Route]) -> [UInt8] {
        var output: [UInt8] = []
        var object = JSONObjectWriter(to: &output)
        object.member("openapi", "3.1.0", to: &output)
        object.name("info", to: &output)
        var info = JSONObjectWriter(to: &output)
        info.member("title", "Daybook", to: &output)
        info.member("version", version, to: &output)
        info.member("description", description, to: &output)
        info.close(to: &output)
        object.name("servers", to: &output)
        output.append(contentsOf: "[{\"url\":\"/\"}]".utf8)
        object.name("paths", to: &output)
        appendPaths(routes, to: &output)
        object.name("components", to: &output)
        appendComponents(routes, to: &output)
        object.close(to: &output)
        return output
    }

    private static func appendPaths(_ routes: [Route], to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        var paths: [String] = []
        for route in routes where !paths.contains(route.path.template) {
            paths.append(route.path.template)
        }
        for path in paths {
            object.name(path, to: &output)
            var item = JSONObjectWriter(to: &output)
            for route in routes where route.path.template == path {
                for method in route.methods {
                    item.name(method.name.lowercased(), to: &output)
                    Operation(route: route, method: method).append(to: &output)
                }
            }
            item.close(to: &output)
        }
        object.close(to: &output)
    }

    private static func appendComponents(_ routes: [Route], to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.name("schemas", to: &output)
        var schemas = JSONObjectWriter(to: &output)
        let used: [Schema] =
            [Problem.schema] + Envelope.refusalCodes.map(Envelope.schema(refusal:))
            + routes.flatMap { $0.response.types.map(\.schema) }
        var names: Set<String> = []
        for (name, schema) in used.flatMap(\.components) where names.insert(name).inserted {
            schemas.name(name, to: &output)
            schema.append(to: &output)
        }
        schemas.close(to: &output)
        object.name("parameters", to: &output)
        output.append(
            contentsOf: ("{\"Daybook-Log\":{\"name\":\"Daybook-Log\",\"in\":\"header\","
                + "\"description\":\"\(logDescription)\",\"schema\":{\"type\":\"string\"}}}").utf8)
        object.name("securitySchemes", to: &output)
        output.append(
            contentsOf: ("{\"bearer\":{\"type\":\"http\",\"scheme\":\"bearer\"},"
                + "\"token\":{\"type\":\"apiKey\",\"in\":\"query\",\"name\":\"token\"}}").utf8)
        object.close(to: &output)
    }
}

/// One method of one route.
private struct Operation {
    let route: Route
    let method: HTTPMethod

    private var isCompatible: Bool { route.surface == .compatible }

    func append(to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("operationId", identifier, to: &output)
        object.member("summary", route.summary, to: &output)
        if let (resource, action) = route.permission {
            object.member("description", "Needs `\(resource)/\(action)`.", to: &output)
        }
        // Only one: generators repeat an operation for each tag, which Go does not compile.
        object.member("tags", [resource], to: &output)
        if route.options.contains(.streaming) { object.member("x-streaming", true, to: &output) }
        if route.isRecorded { object.member("x-recorded", true, to: &output) }
        if route.options.contains(.destructive) {
            object.member("x-destructive", true, to: &output)
        }
        object.name("security", to: &output)
        output.append(contentsOf: security.utf8)
        appendParameters(&object, to: &output)
        appendBody(&object, to: &output)
        object.name("responses", to: &output)
        appendResponses(to: &output)
        object.close(to: &output)
    }

    private var identifier: String {
        let one = route.path.hasParameter ? " one" : ""
        let path: [UInt8] = route.path.prefix + Array(one.utf8) + route.path.suffix
        let words = "\(method.name.lowercased()) \(String(decoding: path, as: UTF8.self))"
        return words.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.joined(separator: "_")
    }

    private var resource: String {
        let parts = route.path.template.split(separator: "/").map(String.init)
        return isCompatible ? parts[2] : parts.count > 1 ? parts[1] : parts[0]
    }

    private var security: String {
        guard route.needsToken, route.access != .pingKey else { return "[]" }
        return isCompatible ? "[{\"bearer\":[]},{\"token\":[]}]" : "[{\"bearer\":[]}]"
    }

    // MARK: What is sent

    private func appendParameters(_ object: inout JSONObjectWriter, to output: inout [UInt8]) {
        object.name("parameters", to: &output)
        var array = JSONArrayWriter(to: &output)
        for parameter in route.query + [NativeParameter.strict] {
            array.element(to: &output)
            var entry = JSONObjectWriter(to: &output)
            entry.member("name", "\(parameter.name)", to: &output)
            entry.member("in", parameter.place.rawValue, to: &output)
            entry.member("description", "\(parameter.summary)", to: &output)
            if parameter.place == .path { entry.member("required", true, to: &output) }
            entry.name("schema", to: &output)
            parameter.schema.append(to: &output)
            entry.close(to: &output)
        }
        array.close(to: &output)
    }

    private func appendBody(_ object: inout JSONObjectWriter, to output: inout [UInt8]) {
        let content: [(mediaType: String, schema: Schema)]
        switch route.body {
        case .none: return
        case .parameters: content = [("application/json", parameters)]
        case .sensitive: content = [("text/plain", .base64(parameters))]
        case .output:
            guard method == .post else { return }
            content = [("text/plain", .text())]
        case .events:
            // Generated clients take the first schema, and send it as JSON whatever its media type.
            content = [
                ("application/json", .array(.object([], isOpen: true))),
                ("application/x-ndjson", .text()),
            ]
        }
        object.name("requestBody", to: &output)
        var body = JSONObjectWriter(to: &output)
        body.member("required", route.body != .output, to: &output)
        body.name("content", to: &output)
        append(content, to: &output)
        body.close(to: &output)
    }

    /// The parameters of the body. The token may come by header, so that none has to be there.
    private var parameters: Schema {
        .object(
            route.parameters.map { parameter in
                .init(
                    name: parameter.name.text, schema: parameter.schema,
                    isRequired: parameter.isRequired && parameter.name != .token)
            }, isOpen: true)
    }

    private func append(
        _ content: [(mediaType: String, schema: Schema)], to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        for (mediaType, schema) in content {
            object.name(mediaType, to: &output)
            var media = JSONObjectWriter(to: &output)
            media.name("schema", to: &output)
            schema.append(to: &output)
            media.close(to: &output)
        }
        object.close(to: &output)
    }

    // MARK: What is answered

    private func appendResponses(to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        for code in route.codes {
            object.name("\(code)", to: &output)
            var response = JSONObjectWriter(to: &output)
            response.member("description", Self.words(code), to: &output)
            append(
                [("Daybook-Log", true)] + headers(code) + handlingHeaders(code), &response,
                to: &output)
            if method != .head, code != 204 {
                response.name("content", to: &output)
                append(content(code), to: &output)
            }
            response.close(to: &output)
        }
        object.close(to: &output)
    }

    private func content(_ code: Int) -> [(mediaType: String, schema: Schema)] {
        if code == 200 || code == 503 && route.options.contains(.unreadyLikeSuccess) {
            return route.response.types
        }
        let problem = ("application/problem+json", Problem.schema)
        if route.hasLines(code) {
            return route.response.types + (code == 422 ? [] : [problem])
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

    private func append(
        _ headers: [(name: String, isRequired: Bool)], _ response: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        response.name("headers", to: &output)
        var object = JSONObjectWriter(to: &output)
        for (name, isRequired) in headers {
            object.name(name, to: &output)
            var header = JSONObjectWriter(to: &output)
            header.member("required", isRequired, to: &output)
            header.name("schema", to: &output)
            Schema.text().append(to: &output)
            header.close(to: &output)
        }
        object.close(to: &output)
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
        case .texts: .either([.array(.text(255)), .text(255)])
        case .filters:
            .either([.array(.text(GatewayLimits.filterBytes)), .text(GatewayLimits.filterBytes)])
        case .values: .array(.any)
        case .view, .rowView: .words(kind.viewNames ?? [])
        case .time: .text(Limits.wordedTimeBytes)
        case .moment: .either([.text(64), .integer(0...UInt64(Int64.max))])
        }
    }
}

extension NativeParameter {
    var schema: Schema {
        switch kind {
        case .text: .text()
        case .time: .text(64)
        case .moment: .either([.text(64), .integer(0...(.max >> 2))])
        case .flag: .flag
        case .number(let limit): .integer(0...limit)
        case .words(let words): .words(words)
        }
    }
}
