package import EventFiles

/// A guessed way to read a file, and the points that the user should check before accepting it.
struct Suggestion {
    let mapping: SuggestedMapping
    /// Whole sentences.
    let warnings: [String]

    /// The error that offers this suggestion for a file that was refused for `reason`.
    func error(_ reason: String) -> UnreadableFile {
        UnreadableFile(reason, suggestion: mapping.flags, doubts: warnings)
    }
}

extension FileAdvisor {
    /// Suggests flags for the files that cannot be read with the given ones.
    package static let suggestingFlags: FileAdvisor = .init(
        explainTable: { TableAdvice.error($0, $1, cause: $2) },
        checkJSON: { JSONGuess($0).error($1, under: $2) })
}
