/// The limits of a query's text, which stored queries and their encoded form also depend on.
package enum QueryLimits {
    /// Bytes of a query. A longer one is refused.
    package static let bytes: Int = 4_096
    /// Terms of a query. More are refused.
    package static let terms: Int = 256
    /// Levels of parentheses in a query. More are refused.
    package static let nesting: Int = 16
}
