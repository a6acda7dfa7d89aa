import HTTPWire
import JSON
import Records
import Testing

@testable import Gateway

/// The description of the routes, beside the table that it is made of.
struct OpenAPITests {
    private struct Document {
        let bytes: [UInt8]
        var document = JSONDocument()

        init(_ bytes: [UInt8]) throws {
            self.bytes = bytes
            try document.parse(bytes.span)
        }

        /// The member that these names lead to.
        func node(_ names: [String]) -> Int? {
            var node: Int? = document.root
            for name in names {
                node = node.flatMap { object in
                    var member = document.firstChild(of: object)
                    while let current = member {
                        if document.string(current, from: bytes.span) == name {
                            return document.value(of: current)
                        }
                        member = document.nextName(after: current, in: object)
                    }
                    return nil
                }
            }
            return node
        }

        func text(_ names: [String]) -> String? {
            node(names).map { String(decoding: bytes[document[$0].range], as: UTF8.self) }
        }
    }

    @Test func `it is served without a token, and knows the program's version`() throws {
        var gateway = TestGateway()
        gateway.core = GatewayCore(
            router: .standard,
            settings: { () -> GatewaySettings in
                var settings = GatewaySettings()
                settings.version = "1.2.3"
                return settings
            }(), seed: 1)
        let answer = gateway.answer(.get("/openapi.json", bearer: nil))
        #expect(answer.status == 200)
        let document = try Document(answer.body)
        #expect(document.text(["openapi"]) == "\"3.1.0\"")
        #expect(document.text(["info", "version"]) == "\"1.2.3\"")
    }

    @Test func `every method of every route of the table is in it, with all its statuses`() throws {
        let document = try Document(
            OpenAPIDocument.json(version: "1", routes: Router.standard.routes))
        var operations = 0
        for route in Router.standard.routes {
            let takesSegment = String(decoding: route.path.prefix, as: UTF8.self).hasSuffix("/")
            #expect(takesSegment == route.query.contains { $0.place == .path }, "\(route.label)")
            for method in route.methods {
                operations += 1
                let names = ["paths", route.path.template, method.name.lowercased()]
                #expect(document.node(names + ["operationId"]) != nil, "\(route.label)")
                for code in route.codes {
                    #expect(document.node(names + ["responses", "\(code)"]) != nil)
                }
                let security = document.text(names + ["security"])
                let takesBearer = route.needsToken && route.access != .pingKey
                #expect((security == "[]") != takesBearer, "\(route.label)")
            }
        }
        #expect(operations > 60)
    }

    @Test func `parameters of bodies are in it, and the token need not be among them`() throws {
        let document = try Document(
            OpenAPIDocument.json(version: "1", routes: Router.standard.routes))
        for route in Router.standard.routes where route.body == .parameters {
            let method = route.methods.contains(.put) ? "put" : "post"
            let schema = [
                "paths", route.path.template, method, "requestBody", "content", "application/json",
                "schema",
            ]
            for parameter in route.parameters {
                #expect(
                    document.node(schema + ["properties", parameter.name.text]) != nil,
                    "\(route.label): \(parameter.name.text)")
            }
            let required = document.text(schema + ["required"]) ?? "[]"
            let expected = route.parameters.filter { $0.isRequired && $0.name != .token }
            #expect(
                required == "[\(expected.map { "\"\($0.name.text)\"" }.joined(separator: ","))]")
        }
    }

    @Test func `one declaration is enough to serve, guard and document a route`() throws {
        let route = Route(
            [.get], "/v1/greetings/{name}", summary: "Greet", permission: ("greetings", "read"),
            query: [.path("name", of: .unowned, "whom to greet")],
            response: .json(.named("Greeting", .object([.required("hello", .text())])))
        ) { request, bytes, _, _ throws(Refusal) in
            .respond(.json(try request.pathParameter(bytes)))
        }
        var gateway = TestGateway()
        let directory = gateway.core.state.directory
        gateway.core = GatewayCore(router: Router([[route]]), settings: GatewaySettings(), seed: 1)
        gateway.core.state.directory = directory
        let greeted = gateway.answer(
            .get("/v1/greetings/a%20b", bearer: TestGateway.administrator.text))
        #expect(greeted.body == Array("a b".utf8))
        #expect(gateway.answer(.get("/v1/greetings/a")).status == 403)
        #expect(gateway.core.state.router.permissions.contains("greetings/read"))
        let document = try Document(OpenAPIDocument.json(version: "1", routes: [route]))
        #expect(document.node(["paths", "/v1/greetings/{name}", "get"]) != nil)
        #expect(document.node(["components", "schemas", "Greeting", "properties", "hello"]) != nil)
    }

    @Test func `no two routes share a method and a path, and no two schemas a name`() {
        let routes = Router.standard.routes
        let targets = routes.flatMap { route in
            route.methods.map { "\($0.name) \(route.path.template)" }
        }
        #expect(Set(targets).count == targets.count)
        var schemas: [String: [UInt8]] = [:]
        for (name, schema) in routes.flatMap(\.namedResponses).flatMap(\.schema.components) {
            let json = schema.json(of: [name]).jsonBytes
            #expect(schemas.updateValue(json, forKey: name) ?? json == json, "\(name)")
        }
    }

    @Test func `operations have short names of their own`() {
        var names: [String: String] = [:]
        for route in Router.standard.routes {
            for method in route.methods {
                names["\(method.name) \(route.path.template)"] = route.operationName(method)
            }
        }
        #expect(Set(names.values).count == names.count)
        #expect(Set(Route.chosenNames.values).isSubset(of: names.values))
        let expected = [
            "POST /api/v1/audit_events_fmp/create": "create_event",
            "POST /api/v1/tokens/index": "list_tokens", "PUT /api/v1/users/update": "put_user",
            "GET /v1/events": "replay_events", "HEAD /v1/events": "head_events",
            "GET /v1/events/{unique_id}": "get_event", "POST /v1/sinks/{name}/pause": "pause_sink",
            "DELETE /v1/case-holds/{name}": "delete_case_hold", "POST /ping/{ping}": "post_ping",
        ]
        for (target, name) in expected { #expect(names[target] == name, "\(target)") }
    }

    @Test func `one of several objects has the members of all, and requires the common ones`() {
        let schema: Schema = .either([
            .named("A", .object([.required("a", .flag), .required("b", .flag)])),
            .object([.required("c", .flag), .optional("b", .flag), .required("a", .flag)]),
        ])
        #expect(schema.members.map(\.name) == ["a", "b", "c"])
        #expect(schema.members.filter(\.isRequired).map(\.name) == ["a"])
    }

    /// A new resource belongs here or in `Permission.isOfCluster`: somebody has to decide.
    @Test func `an application's administrator holds only the resources that are meant for it`() {
        let held = Router.standard.routes.compactMap(\.permission)
            .filter { !Permission.isOfCluster($0.resource, $0.action) }
        #expect(
            Set(held.map(\.resource)) == [
                "applications", "audit_events_fmp", "events", "roles", "scripts", "tokens", "users",
            ])
    }

    @Test func `a path parameter is described, and a route that deletes is marked`() {
        for route in Router.standard.routes {
            let described = route.query.filter { $0.place == .path }.map { "{\($0.name)}" }
            #expect(described.count == (route.path.hasParameter ? 1 : 0), "\(route.label)")
            #expect(described.allSatisfy { route.path.template.contains($0) }, "\(route.label)")
            if ["delete", "erase", "revoke", "withdraw"].contains(route.permission?.action ?? "") {
                #expect(route.options.contains(.destructive), "\(route.label)")
            }
        }
    }

    @Test func `what takes something away is marked, and what comes in pieces`() {
        let destructive = Router.standard.routes.filter { $0.options.contains(.destructive) }.map(
            \.label)
        for label in [
            "audit_events_fmp/erase", "tokens/revoke", "users/delete", "services/withdraw",
            "POST /v1/erasures", "POST /v1/compactions", "DELETE /v1/holds/",
            "POST /v1/cluster/members/remove", "POST /v1/cluster/transfer",
        ] {
            #expect(destructive.contains(label), "\(label)")
        }
        #expect(!destructive.contains("audit_events_fmp/create"))
        let streaming = Router.standard.routes.filter { $0.options.contains(.streaming) }
        #expect(
            streaming.map(\.label) == [
                "GET /v1/events", "GET /v1/export", "GET /v1/erasures/matches",
            ])
    }
}
