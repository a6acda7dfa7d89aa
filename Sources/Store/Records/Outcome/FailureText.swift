/// Guesses whether a text reports a failure: it has a word for one that is neither negated nor
/// counted as zero. docs/reference/outcome.md lists the steps.
enum FailureText {
    /// Tokens that a 0 or a word such as "no" reaches: "no warnings or errors".
    private static var negationReach: Int { 3 }

    /// `text`: the content of a JSON string, with its escapes.
    static func reportsFailure(_ text: Span<UInt8>, _ vocabulary: OutcomeVocabulary) -> Bool {
        var tokenizer = TextTokenizer(vocabulary)
        var previous: TextToken.Kind = .word
        var reach: Int = 0
        while let token = tokenizer.next(text) {
            if token.gap != .space { (previous, reach) = (.word, 0) }
            if token.kind == .failure,
                counts(after: previous, isNegated: reach > 0, rest: tokenizer, text)
            {
                return true
            }
            previous = token.kind
            let negates: Bool = token.kind == .wideNegation || token.kind == .zero
            reach = negates ? negationReach : max(reach - 1, 0)
        }
        return false
    }

    /// Whether a word for a failure counts. `rest` stands right after it.
    private static func counts(
        after previous: TextToken.Kind, isNegated: Bool, rest: TextTokenizer, _ text: Span<UInt8>
    ) -> Bool {
        if previous == .negation || previous == .wideNegation { return false }
        var rest: TextTokenizer = rest
        let next: TextToken = rest.next(text) ?? TextToken(kind: .word, gap: .separator)
        if next.gap == .space, next.kind == .trailingNegation { return false }
        let endsPhrase: Bool = rest.next(text)?.gap != .space
        // "Errors: none", but not "Error: no connection".
        if next.gap == .colon, next.kind.isNegation, endsPhrase { return false }
        let hasNumber: Bool = next.gap != .separator && next.kind.isNumber
        // The 0 belongs to the word in "passed 10 failed 0", but not in "5 failed 0 skipped".
        if hasNumber, next.gap == .colon || endsPhrase || !previous.isNumber {
            return next.kind == .number
        }
        return previous.isNumber ? previous == .number : !isNegated
    }
}
