/// The limits of a query's text, which stored queries and their encoded form also depend on.
package enum QueryLimits {
    /// Bytes of the text, terms, and levels of parentheses. More is a `QueryError`.
    package static let bytes: Int = 4_096
    package static let terms: Int = 256
    package static let nesting: Int = 16
}
