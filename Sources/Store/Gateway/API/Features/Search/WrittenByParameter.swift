import Records

/// Reads the parameter `written_by`, and confirms it in responses.
enum WrittenByParameter {
    static let compatible: RouteParameter = .optional(.writtenBy, .id)
    static let native: NativeParameter = .query(
        "written_by", .text, "only revisions that the token with this id wrote")

    /// Adds the condition to `filter`. The error does not quote `text`, which may be a whole token.
    static func require(
        _ text: String?, in filter: inout EventFilter, _ faults: inout [ParameterFault]
    ) {
        guard let text else { return }
        let digits = Array(text.utf8)
        guard let id = TokenID(digits.span) else {
            faults.append(
                ParameterFault("written_by", .unrecognized, "the 16 digits of a token's id"))
            return
        }
        filter.require(.term(.writtenBy(id)))
    }

    /// Older gateways ignore the parameter, so clients look for this header.
    static func headers(of filter: EventFilter) -> [(StaticString, String)] {
        guard let id = filter.writtenBy else { return [] }
        let name: StaticString = "Daybook-Written-By"
        return [(name, id.description)]
    }
}
