import Bytes
import HTTPWire

@testable import Gateway

/// One thing that a route can be asked for. What it means for a credential is a row of the table.
struct AccessCase: Sendable {
    /// The route's label.
    let route: String
    /// Where the route has several meanings.
    var meaning = ""
    /// The text that follows the route's path, from its parameter on.
    var path = ""
    /// JSON.
    var body = ""
    /// The body of an earlier request to the same route with the same credential.
    var before: String?
    /// Whether the rows that the response lists are counted.
    var counts = false

    /// The request with its credential; `method` for routes that take several.
    func request(
        _ credential: AccessCredential, _ route: Route, method: String? = nil, body: String
    ) -> TestRequest {
        let method = method ?? route.methods[0].name
        let target = String(decoding: route.path.prefix, as: UTF8.self)
        var request = TestRequest(method: method, target: target + path)
        switch route.body {
        case .none: request.contentType = nil
        case .parameters, .events, .output: request.body = Array(body.utf8)
        case .sensitive:
            return TestRequest.encoded(target, body).bearing(credential.bearer)
        }
        return request.bearing(credential.bearer)
    }
}

extension TestRequest {
    fileprivate static func encoded(_ target: String, _ body: String) -> TestRequest {
        TestRequest(
            target: target, contentType: "text/plain",
            body: Array(Base64.encode(Array(body.utf8)).utf8))
    }

    fileprivate func bearing(_ token: String?) -> TestRequest {
        var request = self
        if let token { request.headers.append(("Authorization", "Bearer \(token)")) }
        return request
    }
}
