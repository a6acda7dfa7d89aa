import Bytes
import HTTPWire

// `Prefer: handling=strict` (RFC 7240 section 4.4) and `strict=true`. The route table says which
// parameters exist. A strict request with others is refused before anything is done; for any other
// request a response header names them. The lines of bulk posts are not looked at.

extension GatewayCore {
    /// For a compatible route. `set` has the parameters; `bytes` is what their body was parsed from.
    mutating func validateParameterNames(
        _ route: Route, _ head: HTTPHead, _ headBytes: Span<UInt8>, parsedFrom bytes: Span<UInt8>
    ) throws(Refusal) {
        handling.isStrict = try isStrict(head, headBytes)
        if !set.hasOnly(route.parameters) { try reportUnknownParameters(route, bytes) }
    }

    /// For a native route, which reads its parameters later. Overwrites `set`.
    mutating func validateNativeParameterNames(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>
    ) throws(Refusal) {
        var malformed: Refusal?
        do throws(Refusal) {
            try set.read(bytes, body: route.form == .events ? 0..<0 : body, query: head.query)
        } catch {
            if error.status != .noParamsDecoded { malformed = error }
            // If only the body is malformed, the query still says whether the request is strict.
            try? set.read(bytes, body: 0..<0, query: head.query)
        }
        handling.isStrict = try isStrict(head, bytes)
        // Otherwise that is left to the route, which may not read this part at all.
        if handling.isStrict, let malformed { throw malformed }
        try reportUnknownParameters(route, bytes)
    }

    /// Either the header or the query string in `set` makes a request strict.
    private func isStrict(_ head: HTTPHead, _ bytes: Span<UInt8>) throws(Refusal) -> Bool {
        if let value = set.query.value(NativeParameters.strict.name) {
            let text: ArraySlice<UInt8> = set.query.text[value]
            if text.elementsEqual("true".utf8) { return true }
            guard text.elementsEqual("false".utf8) else {
                throw Refusal.judging([ParameterFault("strict", .unrecognized, "true or false")])
            }
        }
        guard let value = head.preference("handling", in: bytes) else { return false }
        return HTTPCharacters.matches(bytes, value, "strict")
    }

    private mutating func reportUnknownParameters(
        _ route: Route, _ bytes: Span<UInt8>
    ) throws(Refusal) {
        var unknown: UnknownParameters = UnknownParameters()
        unknown.find(in: set, bytes, of: route)
        unknown.find(in: set.query, of: route)
        guard !unknown.isEmpty else { return }
        guard !handling.isStrict else { throw unknown.refusal }
        handling.ignoredParameters = unknown.headerValue
    }
}
