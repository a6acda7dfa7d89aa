import EventFiles

/// A guessed mapping from columns to events. It takes effect only if the user passes its `flags`.
struct SuggestedMapping {
    /// One `TARGET=COLUMN` of `--columns`. An empty target leaves the column out.
    typealias Use = (target: String, column: String)

    enum Columns {
        case named([Use])
        /// A target for each column; empty for a column that has none.
        case inOrder([String])

        /// The value of `--columns`.
        var text: String {
            switch self {
            case .named(let uses): uses.map { "\($0.target)=\($0.column)" }.joined(separator: ",")
            case .inOrder(let targets): targets.joined(separator: ",")
            }
        }
    }

    var columns: Columns
    let constants: [EventConstant]
    let derivesID: Bool
    let keepsRepeats: Bool
    let keepsOtherColumns: Bool
    let fromLine: UInt64?

    /// Takes the constants and switches from `options`.
    init(_ columns: Columns, _ options: EventFile.Options, fromLine: UInt64? = nil) {
        self.columns = columns
        constants = options.constants
        derivesID = options.derivesID
        keepsRepeats = options.keepsRepeats
        keepsOtherColumns = options.keepsOtherColumns
        self.fromLine = fromLine
    }

    var setsZeroDuration: Bool { constants.contains { $0.name == "duration" && $0.value == "0s" } }

    /// The words of a command line.
    var flags: [String] {
        var words = ["--columns", columns.text]
        words += constants.flatMap { ["--set", "\($0.name)=\($0.value)"] }
        if derivesID { words.append("--derive-id") }
        if keepsRepeats { words.append("--keep-repeats") }
        if keepsOtherColumns { words.append("--other-to-notes") }
        if let fromLine { words += ["--from-line", "\(fromLine)"] }
        return words
    }
}
