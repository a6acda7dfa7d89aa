import Records

/// The operator between the name and the value of a condition, in any tool's spelling.
struct Relation {
    enum Kind: Equatable {
        case colon, equal, like, contains, regularExpression, between, null
        case compares(QueryComparison)
        /// A filter's limit: a length of time counts back from now, and a number is seconds.
        case bound(QueryComparison)
    }

    /// Longer signs come before their prefixes.
    private static let signs: [(sign: String, kind: Kind)] = [
        ("!=", .equal), ("<>", .equal), ("!~", .regularExpression), ("==", .equal),
        ("=~", .regularExpression), (":~", .regularExpression), (":=", .equal),
        ("=>", .compares(.greaterOrEqual)), ("=<", .compares(.lessOrEqual)),
        (">=", .compares(.greaterOrEqual)), ("<=", .compares(.lessOrEqual)), ("=", .equal),
        (">", .compares(.greater)), ("<", .compares(.less)), ("~", .regularExpression),
        (":", .colon),
    ]

    private(set) var kind: Kind
    private(set) var isNegated: Bool
    /// Whether a space stands before it.
    private(set) var isSpaced: Bool = false
    /// A colon with a space after it only, as in "Error: 301".
    private(set) var isSentence: Bool = false

    /// A word that may also be part of a sentence, as in `host is fm1`.
    private(set) var isVerb: Bool = false

    init(_ kind: Kind, isNegated: Bool = false) { (self.kind, self.isNegated) = (kind, isNegated) }

    /// Reads it, and the spaces around it. nil if none is next.
    init?(_ scanner: inout QueryScanner) {
        self.init(.colon)
        isSpaced = scanner.isAtBoundary
        scanner.skipSpace()
        if let found = Self.signs.first(where: { scanner.take(sign: $0.sign) }) {
            (kind, isNegated) = (found.kind, found.sign.first == "!" || found.sign == "<>")
            // URLs, and FileMaker's `Table::Field`.
            var ahead = scanner
            if kind == .colon, ahead.take(":") || ahead.take(sign: "//") { return nil }
            isSentence = kind == .colon && !isSpaced && scanner.isAtBoundary
            guard isSpaced || isSentence || !scanner.isAtBoundary || kind != .equal else {
                return nil
            }
        } else {
            guard isSpaced, readWords(&scanner) else { return nil }
        }
        if kind != .null { scanner.skipSpace() }
    }

    /// SQL's operators are ordinary words too, so each needs the right thing after it.
    private mutating func readWords(_ scanner: inout QueryScanner) -> Bool {
        let isNullTest = scanner.take(anyCase: "is")
        scanner.skipSpace()
        isNegated = scanner.take(anyCase: "not")
        scanner.skipSpace()
        let words: [(word: String, kind: Kind)] =
            isNullTest
            ? [("null", .null)]
            : [
                ("in", .equal), ("like", .like), ("ilike", .like), ("contains", .contains),
                ("between", .between),
            ]
        guard let found = words.first(where: { scanner.take(anyCase: $0.word) }) else {
            (kind, isVerb) = (.equal, true)
            return isNullTest
        }
        kind = found.kind
        var ahead = scanner
        ahead.skipSpace()
        switch kind {
        case .equal: return ahead.peek() == "(" || ahead.peek() == "["
        case .like, .contains:
            isVerb =
                ahead.peek() != "\"" && ahead.otherQuoted() == nil
                && !ahead.word().contains { $0 == "%" || $0 == "*" }
            return true
        default: return true
        }
    }
}
