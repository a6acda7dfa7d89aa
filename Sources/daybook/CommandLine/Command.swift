/// The declaration of a command: its name, help, flags and the function that runs it.
///
/// Declare it in the `commands` of the type that has this function.
struct Command: Sendable {
    /// One word, or a noun and a verb.
    let words: [String]
    /// Other verbs that may replace the last word.
    var aliases: [String] = []
    /// The operands as the usage line shows them.
    var operands: String = ""
    var operandCount: Int = 0
    /// Whether the last operand may be omitted.
    var isLastOptional: Bool = false
    /// Whether the last operand may be given any number of times.
    var repeatsLast: Bool = false
    /// Whether the operands are another command, which comes after the flags and `--`.
    var isWrapper: Bool = false
    let summary: String
    var details: String = ""
    let flags: [Flag]
    let examples: [String]
    /// Whether it removes or overwrites events, access, members or settings. It then names its
    /// cluster first, and refuses to run if that is ambiguous.
    var isDestructive: @Sendable (Arguments) -> Bool = { _ in false }
    let run: @Sendable (Arguments) throws -> ExitCode
    /// Whether it reports errors in variables and the configuration file itself.
    var collectsProblems: Bool = false

    var name: String { words.joined(separator: " ") }

    /// `words`, and the same with each alias.
    var spellings: [[String]] { [words] + aliases.map { Array(words.dropLast()) + [$0] } }
}
