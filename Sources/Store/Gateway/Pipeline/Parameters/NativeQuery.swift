import HTTPWire
import JSON
import Records

/// The query string of a native request. A handler asks only for parameters that its route
/// declares.
struct NativeQuery {
    private var query = QueryParameters()
    private let route: Route

    init(emptyFor route: Route) { self.route = route }

    init(_ range: Range<Int>?, _ bytes: Span<UInt8>, of route: Route) throws(Refusal) {
        self.route = route
        guard let range else { return }
        do {
            try query.parse(bytes, in: range)
        } catch {
            throw Refusal(error, inQuery: range)
        }
    }

    /// Whether the route has the parameter.
    func knows(_ name: StaticString) -> Bool {
        route.query.contains { $0.place == .query && "\($0.name)" == "\(name)" }
    }

    /// The parameters that the route does not declare.
    var unknown: [(name: String, value: String)] {
        query.parameters.compactMap {
            if UnknownParameters.takesInQuery(query.text.span.extracting($0.name), route) {
                return nil
            }
            return (
                String(decoding: query.text[$0.name], as: UTF8.self),
                String(decoding: query.text[$0.value], as: UTF8.self)
            )
        }
    }

    /// Whether the request has the parameter, even without a value.
    func has(_ name: StaticString) -> Bool { query.value(name) != nil }

    /// The value of a parameter; nil when it is absent or empty.
    func text(_ name: StaticString) -> [UInt8]? {
        // Only builds for tests stop here: a missing declaration must not end a server.
        assert(knows(name), "\(route.label) does not declare \(name)")
        guard let range = query.value(name), !range.isEmpty else { return nil }
        return Array(query.text[range])
    }

    /// Whether the parameter is given with an empty value.
    func isEmpty(_ name: StaticString) -> Bool { query.value(name)?.isEmpty ?? false }

    /// The value of `text` as a String.
    func word(_ name: StaticString) -> String? {
        text(name).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The query's parameters except `left`, as a JSON object. Those that the route ignores are
    /// left out, and so are the secrets of tokens. `queryTime` is added if the request has none.
    func json(
        without left: [String], queryTime: Timestamp? = nil,
        adding member: (name: String, value: String)? = nil
    ) -> [UInt8] {
        var object: JSONObject = [:]
        let known: [String] = route.query.filter { $0.place == .query }.map { "\($0.name)" }
        let addedTime = queryTime.flatMap { text("query_time") == nil ? $0 : nil }
        for parameter in query.parameters {
            let name = String(decoding: query.text[parameter.name], as: UTF8.self)
            guard !left.contains(name), known.contains(name),
                name != "query_time" || addedTime == nil
            else { continue }
            object.add(name, String(decoding: query.text[parameter.value], as: UTF8.self))
        }
        object.add("query_time", addedTime)
        if let member { object.add(member.name, member.value) }
        return TokenRedaction.redact(object.jsonBytes)
    }

    func flag(
        _ name: StaticString, _ faults: inout [ParameterFault]
    ) -> Bool {
        switch word(name) {
        case nil, "false": return false
        case "true": return true
        default:
            faults.append(ParameterFault("\(name)", .unrecognized, "true or false"))
            return false
        }
    }

    func sequence(
        _ name: StaticString, _ faults: inout [ParameterFault]
    ) -> Sequence? {
        guard let text = self.text(name) else { return nil }
        if text.allSatisfy({ (0x30...0x39).contains($0) }),
            let value = UInt64(String(decoding: text, as: UTF8.self)),
            value <= Sequence.greatest.value
        {
            return Sequence(value)
        }
        faults.append(ParameterFault("\(name)", .wrongType, "a whole number from 0"))
        return nil
    }

    /// `after`: the sequence of an event that the reader knows to be recorded.
    func after(isStale: Bool, _ faults: inout [ParameterFault]) -> Sequence? {
        let after: Sequence? = sequence("after", &faults)
        if after != nil, isStale {
            faults.append(ParameterFault("after", .notAllowed, "not together with stale"))
        }
        return after
    }
}
