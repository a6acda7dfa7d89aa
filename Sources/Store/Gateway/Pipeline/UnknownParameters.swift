import Bytes
import HTTPWire
import JSON
import Records

/// The parameters of a request that its route does not have. Allocates nothing if there are none.
/// Names that begin with `_`, which clients add to get past caches, do not count.
struct UnknownParameters {
    /// Unknown parameters that a response names. `*` stands for the rest.
    static let countLimit: Int = 10
    /// Bytes of an unknown parameter's name in a response. A longer one is cut.
    static let nameBytes: Int = 40

    private struct Entry {
        let name: String
        let isCut: Bool
        let isInQuery: Bool
    }

    private var entries: [Entry] = []
    private var hasMore: Bool = false

    var isEmpty: Bool { entries.isEmpty }

    /// Looks at a query string. Compatible routes take all their parameters there too.
    mutating func find(in query: QueryParameters, of route: Route) {
        let text: Span<UInt8> = query.text.span
        for parameter in query.parameters {
            let name: Span<UInt8> = text.extracting(parameter.name)
            guard !Self.takesInQuery(name, route) else { continue }
            add(text.copy(parameter.name), isInQuery: true)
        }
    }

    /// Looks at the members of a parsed body, and at those of groups such as `page`. `null` counts
    /// as missing, whatever its name.
    mutating func find(in set: ParameterSet, _ bytes: Span<UInt8>, of route: Route) {
        guard set.hasBodyObject else { return }
        let document: JSONDocument = set.document
        var next: Int? = document.firstChild(of: document.root)
        while let name = next, !hasMore {
            next = document.nextName(after: name, in: document.root)
            let kind: JSONKind = document.kind(document.value(of: name))
            if kind == .object, set.isGroup(name, bytes) {
                find(inGroup: name, document, bytes, of: route)
            } else if kind != .null, !Self.takes(name, document, bytes, route) {
                var text: [UInt8] = []
                document.appendUnescaped(name, from: bytes, to: &text)
                add(text, isInQuery: false)
            }
        }
    }

    private mutating func find(
        inGroup group: Int, _ document: JSONDocument, _ bytes: Span<UInt8>, of route: Route
    ) {
        let object: Int = document.value(of: group)
        var next: Int? = document.firstChild(of: object)
        while let name = next, !hasMore {
            next = document.nextName(after: name, in: object)
            guard document.kind(document.value(of: name)) != .null else { continue }
            var text: [UInt8] = []
            document.appendUnescaped(group, from: bytes, to: &text)
            text.append(UInt8(ascii: "."))
            let start = text.count
            document.appendUnescaped(name, from: bytes, to: &text)
            if text[start...].first == UInt8(ascii: "_") { continue }
            if !route.parameters.contains(where: { $0.name.text.utf8.elementsEqual(text) }) {
                add(text, isInQuery: false)
            }
        }
    }

    private static func takes(
        _ name: Int, _ document: JSONDocument, _ bytes: Span<UInt8>, _ route: Route
    ) -> Bool {
        for parameter in route.parameters
        where document.equals(name, parameter.name.text.utf8Span.span, in: bytes) { return true }
        return false
    }

    /// Whether the route reads a parameter of this name from the query string.
    static func takesInQuery(_ name: Span<UInt8>, _ route: Route) -> Bool {
        if equals(name, NativeParameter.strict.name) { return true }
        for parameter in route.query
        where parameter.place == .query && equals(name, parameter.name) { return true }
        guard route.surface == .compatible else { return false }
        for parameter in route.parameters
        where name.equals(parameter.name.text.utf8Span.span, in: 0..<name.count) { return true }
        return false
    }

    private static func equals(_ name: Span<UInt8>, _ text: StaticString) -> Bool {
        HTTPCharacters.equals(name, 0..<name.count, text)
    }

    mutating func add(_ name: [UInt8], isInQuery: Bool) {
        guard name.first != UInt8(ascii: "_") else { return }
        guard entries.count < Self.countLimit else {
            hasMore = true
            return
        }
        // `?dbk_app_…` is a token without its `token=`. Any that begins before the cut ends in here.
        let redacted: [UInt8] = TokenRedaction.redact(Array(name.prefix(4 * Self.nameBytes)))
        let text = String(decoding: redacted, as: UTF8.self)
        entries.append(
            Entry(
                name: text.cut(toBytes: Self.nameBytes), isCut: redacted.count > Self.nameBytes,
                isInQuery: isInQuery))
    }

    func refusal(on route: Route) -> Refusal {
        let faults: [ParameterFault] = entries.map { entry in
            var fault = ParameterFault(
                entry.name + (entry.isCut ? "*" : ""), .unrecognized,
                "this route has no such parameter in the "
                    + (entry.isInQuery ? "query string" : "body") + Self.hint(entry, route))
            fault.isUnknownName = true
            return fault
        }
        let subject: String =
            hasMore ? "More than \(Self.countLimit) parameters are" : "A parameter is"
        return Refusal(.invalidParam, "\(subject) unknown.", faults: faults)
    }

    private static func hint(_ entry: Entry, _ route: Route) -> String {
        let body = route.parameters.map(\.name.text)
        let query = route.query.filter { $0.place == .query }.map { "\($0.name)" }
        if body.contains(entry.name) { return "; it belongs in the body" }
        if query.contains(entry.name) { return "; it belongs in the query string" }
        return Spelling.nearest(to: entry.name, among: body + query).map { "; perhaps \($0)" } ?? ""
    }

    /// The value of `Daybook-Ignored-Parameters`: percent-encoded names. `*` stands for what is left
    /// out, after a name or after the list.
    var headerValue: String {
        let names: [String] = entries.map { entry in
            entry.name.isEmpty
                ? "\"\"" : PercentEncoding.encode(entry.name) + (entry.isCut ? "*" : "")
        }
        return (names + (hasMore ? ["*"] : [])).joined(separator: ", ")
    }
}
