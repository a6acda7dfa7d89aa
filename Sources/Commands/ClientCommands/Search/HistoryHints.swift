import CommandLine
import Linux
import Queries
import Records
import Times

/// Tells the user when a selection may be about another moment, or other revisions, than was meant.
struct HistoryHints {
    /// These sequences look like years.
    private static let years: ClosedRange<Int> = 1990...2099

    private let arguments: Arguments
    private let query: EventQuery?

    init(_ arguments: Arguments) {
        self.arguments = arguments
        query = try? TypedQuery(arguments.value("query") ?? "", now: .now, times: TimeReading())
            .query
    }

    /// Prints the hints for a search or report.
    func print(isResultEmpty: Bool) {
        printMomentHints(isResultEmpty: isResultEmpty)
        guard arguments.value("as-of") == nil, isOfCurrentRevisions, endsAtRecordingTime else {
            return
        }
        Warnings.print(
            "hint: a limit on the time of recording leaves out events that were changed later. "
                + "To see events as they were then, use --as-of TIME")
    }

    /// Prints the hints on the value of `--as-of`, if it is given.
    func printMomentHints(isResultEmpty: Bool) {
        guard let moment = arguments.value("as-of") else { return }
        if let number = Int(moment), Self.years.contains(number) {
            Warnings.print(
                "hint: --as-of \(moment) was read as a sequence. For the end of that year, write "
                    + "\(number)-12-31")
        }
        if hasRelativeTime {
            Warnings.print("hint: relative times count from now, not from --as-of")
        }
        if isResultEmpty, Int(moment) == nil {
            Warnings.print(
                "hint: --as-of goes by when events reached Daybook, so imported history counts "
                    + "from its import. For the runs that started before a time, use --before")
        }
    }

    /// Follows a search that found nothing. One for a state gets no hint: every run was once running.
    func suggestEarlierRevisions() {
        let hasText = terms.contains {
            switch $0 {
            case .word, .text, .member: true
            default: false
            }
        }
        // A scheduled check finds nothing on good days, and cron would mail the hint.
        let isWatched =
            StandardStream.error.isTerminal || !arguments.isSet("count") && !arguments.isSet("json")
        guard isWatched, isOfCurrentRevisions, !selectsState,
            hasText || !arguments.positional.isEmpty
        else { return }
        Warnings.print(
            "hint: earlier revisions of events were not searched; to include them, add "
                + "--revisions any")
    }

    private var terms: [QueryTerm] { query?.expression.terms ?? [] }
    private var isOfCurrentRevisions: Bool {
        arguments.value("revisions").map { $0 != "any" } ?? (arguments.value("written-by") == nil)
    }

    private var selectsState: Bool {
        arguments.all("filter").contains { $0 == "running" || $0.hasPrefix("outcome:") }
            || terms.contains { if case .outcome = $0 { true } else { $0 == .finished } }
    }

    private var hasRelativeTime: Bool {
        query?.hasRelativeTime == true
            || ["since", "before"].contains {
                arguments.value($0).flatMap { RelativeTime($0) } != nil
            }
    }

    private var endsAtRecordingTime: Bool {
        arguments.all("filter").contains { $0.hasPrefix("recorded_until:") }
            || terms.contains {
                if case .recorded(let range) = $0 { range.upperBound < .now } else { false }
            }
    }
}
