/// Declares a path or query parameter of a native route. Body parameters are `RouteParameter`s.
package struct NativeParameter: Sendable {
    package enum Place: String, Sendable { case path, query }

    package enum Kind: Sendable {
        case text
        case time
        /// A time or a sequence.
        case moment
        /// `true` or `false`.
        case flag
        /// A whole number from 0.
        case number(UInt64)
        case words([String])
    }

    package let name: StaticString
    package let place: Place
    package let kind: Kind
    package let summary: StaticString
    /// nil for a parameter of the query.
    let object: PathObject?

    static func query(_ name: StaticString, _ kind: Kind, _ summary: StaticString) -> Self {
        Self(name: name, place: .query, kind: kind, summary: summary, object: nil)
    }

    static func path(_ name: StaticString, of object: PathObject, _ summary: StaticString) -> Self {
        Self(name: name, place: .path, kind: .text, summary: summary, object: object)
    }

    /// Every route takes it, also a compatible one.
    static let strict: NativeParameter = .query(
        "strict", .flag,
        "as `Prefer: handling=strict`: refuse unknown parameters and views on every route")

    /// A whole number that is a sequence or an index.
    static func sequence(_ name: StaticString, _ summary: StaticString) -> Self {
        .query(name, .number(.max >> 2), summary)
    }

    static let after: NativeParameter = .sequence(
        "after", "the response holds everything recorded through this sequence")
    static let stale: NativeParameter = .query(
        "stale", .flag, "what one node knows, without a majority; not together with after")
    static let uniqueID: NativeParameter = .path(
        "unique_id", of: .keptByNodes, "the id under which the event was posted, percent-encoded")
}
