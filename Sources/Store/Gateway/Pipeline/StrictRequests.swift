import Bytes
import HTTPWire

/// Refuses parameters that a route does not know, before anything is done. A lenient route only names
/// them in a response header, unless the request has `strict=true` or `Prefer: handling=strict`
/// (RFC 7240 section 4.4).
enum StrictRequests {
    /// Validates a request to a compatible route. `set` has the parameters; `bytes` is what their
    /// body was parsed from.
    static func validateCompatible(
        _ route: Route, _ head: HTTPHead, _ headBytes: Span<UInt8>, _ set: inout ParameterSet,
        parsedFrom bytes: Span<UInt8>, _ handling: inout RequestHandling
    ) throws(Refusal) {
        handling.isStrict = try isStrict(head, headBytes, set)
        // The route refuses an unknown view of a strict request, along with its other errors.
        let views = handling.isStrict ? [] : set.replaceUnknownViews(of: route)
        if !views.isEmpty || !set.hasOnly(route.parameters) {
            try reportUnknownParameters(route, set, bytes, besides: views, &handling)
        }
    }

    /// Validates a request to a native route, which reads its parameters later. Overwrites `set`.
    static func validateNative(
        _ route: Route, _ head: HTTPHead, body: Range<Int>, _ bytes: Span<UInt8>,
        _ set: inout ParameterSet, _ handling: inout RequestHandling
    ) throws(Refusal) {
        var malformed: Refusal?
        do throws(Refusal) {
            let isOpaque = route.body == .events || route.body == .output
            try set.read(bytes, body: isOpaque ? 0..<0 : body, query: head.query)
        } catch {
            if error.status != .noParamsDecoded { malformed = error }
            // If only the body is malformed, the query still says whether the request is strict.
            try? set.read(bytes, body: 0..<0, query: head.query)
        }
        handling.isStrict = try isStrict(head, bytes, set)
        if let malformed, handling.isStrict || !route.options.contains(.lenient) { throw malformed }
        try reportUnknownParameters(route, set, bytes, &handling)
    }

    /// Either the header or the query string in `set` makes a request strict.
    static func isStrict(_ head: HTTPHead, _ bytes: Span<UInt8>, _ set: ParameterSet)
        throws(Refusal) -> Bool
    {
        if let value = set.query.value(NativeParameter.strict.name) {
            let text: ArraySlice<UInt8> = set.query.text[value]
            if text.elementsEqual("true".utf8) { return true }
            guard text.elementsEqual("false".utf8) else {
                throw Refusal.judging([ParameterFault("strict", .unrecognized, "true or false")])
            }
        }
        guard let value = head.preference("handling", in: bytes) else { return false }
        return HTTPCharacters.matches(bytes, value, "strict")
    }

    private static func reportUnknownParameters(
        _ route: Route, _ set: ParameterSet, _ bytes: Span<UInt8>,
        besides views: [ParameterName] = [], _ handling: inout RequestHandling
    ) throws(Refusal) {
        var unknown = UnknownParameters()
        unknown.find(in: set, bytes, of: route)
        unknown.find(in: set.query, of: route)
        if !unknown.isEmpty, handling.isStrict || !route.options.contains(.lenient) {
            throw unknown.refusal(on: route)
        }
        for name in views { unknown.add(Array(name.text.utf8), isInQuery: false) }
        handling.ignoredParameters = unknown.headerValue
    }
}
