// Invariant: an advisor returns nothing but errors, and only before the first event. It can refuse a
// whole file, but cannot change an event.

/// Lets a higher module, `ImportSuggestions`, explain why a file and its mapping do not match.
package struct FileAdvisor: Sendable {
    /// Returns the error for a text whose columns were not found, given its cause if one is known.
    package typealias TableExplanation =
        @Sendable (TableSample, EventFile.Options, _ cause: UnreadableFile?) -> UnreadableFile
    /// Returns an error if the objects need another mapping. `member` holds them, if they are nested.
    package typealias JSONCheck =
        @Sendable (JSONSample, EventFile.Options, _ member: String?) -> UnreadableFile?

    /// Suggests nothing, and accepts all JSON objects.
    package static let silent: FileAdvisor = .init(
        explainTable: { _, _, cause in
            cause ?? UnreadableFile("has neither JSON objects nor a table with named columns")
        },
        checkJSON: { _, _, _ in nil })

    let explainTable: TableExplanation
    let checkJSON: JSONCheck

    package init(explainTable: @escaping TableExplanation, checkJSON: @escaping JSONCheck) {
        self.explainTable = explainTable
        self.checkJSON = checkJSON
    }
}
