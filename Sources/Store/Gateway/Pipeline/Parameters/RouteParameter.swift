import Records

/// Declares a route's parameter, for validation and documentation.
package struct RouteParameter: Sendable {
    package enum Kind: Equatable, Sendable {
        /// A string of so many bytes at most; a name has no control characters.
        case text(Int, isName: Bool = false)
        case flag
        case integer
        case texts
        /// Texts that may hold any value of an event.
        case filters
        /// Any JSON values in an array.
        case values
        case view
        /// The same, or `list`.
        case rowView
        case time
        /// A time or a sequence.
        case moment
    }

    package let name: ParameterName
    package let kind: Kind
    package let isRequired: Bool

    static func required(_ name: ParameterName, _ kind: Kind) -> RouteParameter {
        RouteParameter(name: name, kind: kind, isRequired: true)
    }

    static func optional(_ name: ParameterName, _ kind: Kind) -> RouteParameter {
        RouteParameter(name: name, kind: kind, isRequired: false)
    }
}

extension RouteParameter.Kind {
    /// A name of something: 255 bytes without control characters.
    static let name = Self.text(255, isName: true)
    static let email = Self.text(254, isName: true)
    static let password = Self.text(1_024)
    /// 16 hexadecimal digits.
    static let id = Self.text(255)
    static let searchTerm: Self = .text(GatewayLimits.searchTermBytes)
    static let query: Self = .text(QueryLimits.bytes)
    static let slug = Self.text(64, isName: true)
}

extension RouteParameter {
    /// Those of every compatible route with a token, after its own.
    static let common: [RouteParameter] = [
        .required(.token, .text(255)), .optional(.applicationView, .view),
        .optional(.application, .slug), .optional(.sessionView, .view),
    ]

    /// Those of the compatible `index` routes.
    static let index: [RouteParameter] = [
        .optional(.view, .view), .optional(.searchTerm, .searchTerm),
        .optional(.searchAttributes, .texts), .optional(.filters, .filters),
        .optional(.count, .flag), .optional(.pageSize, .integer), .optional(.pageNumber, .integer),
        .optional(.pageAfter, .text(1_024)), .optional(.sortBy, .slug),
        .optional(.sortOrder, .slug),
    ]
}
