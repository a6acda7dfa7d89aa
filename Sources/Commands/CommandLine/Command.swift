/// The declaration of a command: its name, help, flags and the function that runs it.
///
/// Declare it in the `commands` of the type that has this function.
package struct Command: Sendable {
    /// One word, or a noun and a verb.
    package let words: [String]
    /// Other verbs that may replace the last word.
    package let aliases: [String]
    /// The operands as the usage line shows them.
    package let operands: String
    package let operandCount: Int
    /// Whether the last operand may be omitted.
    package let isLastOptional: Bool
    /// Whether the last operand may be given any number of times.
    package let repeatsLast: Bool
    /// Whether the operands are another command, which comes after the flags and `--`.
    package let isWrapper: Bool
    package let summary: String
    package let details: String
    package let flags: [Flag]
    package let examples: [String]
    /// Whether it removes or overwrites events, access, members or settings. It then names its
    /// cluster first, and refuses to run if that is ambiguous.
    package let isDestructive: @Sendable (Arguments) -> Bool
    package let run: @Sendable (Arguments) throws -> ExitCode
    /// Whether it reports errors in variables and the configuration file itself.
    package let collectsProblems: Bool

    package init(
        words: [String], aliases: [String] = [], operands: String = "", operandCount: Int = 0,
        isLastOptional: Bool = false, repeatsLast: Bool = false, isWrapper: Bool = false,
        summary: String, details: String = "", flags: [Flag], examples: [String],
        isDestructive: @escaping @Sendable (Arguments) -> Bool = { _ in false },
        run: @escaping @Sendable (Arguments) throws -> ExitCode, collectsProblems: Bool = false
    ) {
        self.words = words
        self.aliases = aliases
        self.operands = operands
        self.operandCount = operandCount
        self.isLastOptional = isLastOptional
        self.repeatsLast = repeatsLast
        self.isWrapper = isWrapper
        self.summary = summary
        self.details = details
        self.flags = flags
        self.examples = examples
        self.isDestructive = isDestructive
        self.run = run
        self.collectsProblems = collectsProblems
    }

    package var name: String { words.joined(separator: " ") }

    /// `words`, and the same with each alias.
    package var spellings: [[String]] { [words] + aliases.map { Array(words.dropLast()) + [$0] } }
}
