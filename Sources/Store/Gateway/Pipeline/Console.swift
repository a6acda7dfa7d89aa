import Bytes
import Crypto
import HTTPWire
import JSON

/// The files of the web console as they are served.
///
/// Modules stand below a name that changes with them, so browsers keep them for good, and a page of another release
/// never loads half of this one.
package struct Console: Sendable {
    private static let path = "/console/"
    /// Relative, so that a redirect stays under a proxy's sub-path.
    private static let location: String = "console/"
    /// Text of events is text: nothing that it holds can become a script, and nothing is loaded from elsewhere.
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
        + "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'"

    private var answers: [String: Response] = [:]

    /// `settings`: what the page has to know before somebody logs in.
    package init(files: [(name: String, bytes: [UInt8])], settings: KeyValuePairs<String, String>) {
        guard !files.isEmpty else { return }
        let hash = SHA256()
        hash.begin()
        for (name, bytes) in files {
            hash.update(Array(name.utf8))
            hash.update(bytes)
        }
        let build = Hex.encode(Array(hash.finish().prefix(6)))
        for (name, bytes) in files {
            if name == "index.html" {
                let page = String(decoding: bytes, as: UTF8.self).replacing(
                    "BUILD/", with: "\(build)/")
                answers[Self.path] = Self.answer(
                    "text/html; charset=utf-8", Array(page.utf8), isKept: false)
            } else {
                let type: StaticString = Self.contentType(of: name)
                answers["\(Self.path)\(build)/\(name)"] = Self.answer(type, bytes, isKept: true)
            }
        }
        var json: JSONObject = [:]
        for (name, value) in settings { json.add(name, value) }
        answers["\(Self.path)settings.json"] = Self.answer(
            "application/json; charset=utf-8", json.jsonBytes, isKept: false)
        answers["/console"] = Response(
            status: 308, contentType: nil, body: [], headers: [("Location", Self.location)])
    }

    /// Templates, also those in XML, are plain text, so that a browser never renders one.
    private static func contentType(of name: String) -> StaticString {
        if name.hasSuffix(".js") { return "text/javascript; charset=utf-8" }
        return name.hasSuffix(".css") ? "text/css; charset=utf-8" : "text/plain; charset=utf-8"
    }

    private static func answer(_ type: StaticString, _ bytes: [UInt8], isKept: Bool) -> Response {
        Response(
            status: 200, contentType: type, body: bytes,
            headers: [
                ("Cache-Control", isKept ? "public, max-age=31536000, immutable" : "no-cache"),
                ("Content-Security-Policy", policy), ("X-Content-Type-Options", "nosniff"),
                ("Referrer-Policy", "no-referrer"),
            ], isCompressible: true)
    }

    /// The file that is asked for; nil for paths of others, and for what is none of its files.
    func answer(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Response? {
        guard head.method == .get || head.method == .head, !answers.isEmpty else { return nil }
        if head.path.count == 1 { return Self.redirectFromRoot(head, bytes) }
        guard head.path.count >= 8, bytes[head.path.lowerBound + 1] == UInt8(ascii: "c") else {
            return nil
        }
        return answers[String(decoding: bytes.copy(head.path), as: UTF8.self)]
    }

    /// Sends browsers to the console. Programs get the 404 of any unknown path, so that a health check of
    /// `/` does not pass while the cluster is down.
    private static func redirectFromRoot(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Response? {
        guard bytes.copy(head.path) == [UInt8(ascii: "/")],
            head.list("accept", in: bytes).contains(where: { $0.hasPrefix("text/html") })
        else { return nil }
        return Response(
            status: 302, contentType: nil, body: [],
            headers: [("Location", location), ("Cache-Control", "no-store")])
    }
}
