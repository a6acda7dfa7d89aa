import Bytes
import CommandLine
import EventFiles
import ImportSuggestions
import JSON
import Linux
import Records

/// Counts the outcomes of an import's accepted rows, and signs that they were misread.
struct RowTally {
    /// Different values, or columns, that one warning names.
    private static let namedLimit: Int = 10
    /// unique_ids that are remembered. Repetitions of further ones are not noticed.
    private static let idLimit: Int = 2_000_000

    /// Follows the name of a list in a path. No name in `--columns` stands for all of its elements.
    private static let listMark: String = "[]"

    private enum Kind { case status, success, error, other }

    private struct Member {
        let name: String
        let text: String
        let isNested: Bool

        /// Whether it is neither empty nor JSON in a text.
        var isPlain: Bool { !"[{".contains(text.first ?? "[") }
    }

    private struct Finding {
        let line: UInt64
        let text: String
        var count: UInt64 = 0
    }

    private let options: EventFile.Options
    /// Whether flags have made the notes of columns, any of which may be the status.
    private let hasColumns: Bool
    private var document: JSONDocument = .init()
    private var outcomes: [UInt64] = EventOutcome.allCases.map { _ in 0 }
    /// Unrecognized statuses, keyed by the member, the outcome and the first word.
    private var unknownStatuses: [String: Finding] = [:]
    /// New rows that count as ok and have no status. Known ones would warn in each import of a growing log.
    private var withoutStatus: Finding?
    /// Rows that count as ok and have a status that says so.
    private var goodStatusCount: UInt64 = 0
    /// Signs of failure that did not affect the outcome, by member name.
    private var ignoredFailures: [String: Finding] = [:]
    /// The hashes of the unique_ids.
    private var ids: Set<Int> = []
    /// A cache of each member's kind, by member name.
    private var kinds: [String: Kind] = [:]
    /// Events that were recorded before this import with other content.
    private var replacedCount: UInt64 = 0
    /// Whether one of them has a derived id, so that its row is the same and only the flags differ.
    private var hasOtherFlags: Bool = false
    /// Whether a row was recorded before this import with the same content, perhaps not as the newest revision.
    private var hasKnownRows: Bool = false
    /// Whether a row has an `updated_in` that `--set` does not replace.
    private var hasOwnUpdatedIn: Bool = false
    /// Advice on the `--columns` mapping that would turn unrecognized statuses into outcomes.
    private var statusAdvice: String = ""
    /// Advice on mapping numbers as exit codes. Not shown if a row has an HTTP success status.
    private var exitCodeAdvice: String?
    private var hasHTTPSuccess: Bool = false
    /// Why the import must not go on: a column that only `--other-to-notes` keeps seems to report a
    /// failure, in a run that does not count as failed.
    private(set) var hiddenFailure: String?
    /// The longest member in the first row that was refused for the length of its notes.
    private var longNote: Finding?
    private var repeatedCount: UInt64 = 0

    init(_ options: EventFile.Options) {
        self.options = options
        hasColumns = options.keepsOtherColumns || options.columns != nil
    }

    mutating func add(_ event: FileEvent, isRevision: Bool = false, isDuplicate: Bool = false) {
        guard case .event(let bytes) = event.content, (try? document.parse(bytes.span)) != nil
        else {
            return
        }
        let document = document
        func member(_ name: StaticString) -> Int? {
            document.member(name, of: document.root, in: bytes.span).flatMap {
                document.kind($0) == .null || document[$0].range.count == 2 ? nil : $0
            }
        }
        let notes = member("notes")
        let decision = OutcomeDecision(
            notes: bytes.span.extracting(notes.map { document[$0].range } ?? 0..<0),
            hasStopTime: member("stop_time") != nil)
        outcomes[Int(decision.outcome.rawValue)] += 1
        if decision.reason == nil || decision.reason?.rule != .stated && hasColumns {
            let objects: [Int] = notes.map { document.elements(of: $0) } ?? []
            let all = objects.flatMap { members(of: $0, bytes) }
            inspect(all, decision.outcome, line: event.line)
            if decision.outcome == .ok, hasColumns {
                countGoodRow(all, line: event.line, isNew: !isDuplicate)
            }
        }
        guard let id = member("unique_id") else { return }
        let isDerived =
            options.derivesID
            && bytes[document[id].range].starts(with: "\"\(EventParameter.derivedIDPrefix)".utf8)
        if let node = member("updated_in"),
            document.string(node, from: bytes.span) != options.constant("updated_in")
        {
            hasOwnUpdatedIn = true
        }
        let key = bytes[document[id].range].hashValue
        guard ids.contains(key) else {
            if ids.count < Self.idLimit { ids.insert(key) }
            if isRevision { replacedCount += 1 }
            hasOtherFlags = hasOtherFlags || isRevision && isDerived
            hasKnownRows = hasKnownRows || isDuplicate
            return
        }
        if isDerived {
            outcomes[Int(decision.outcome.rawValue)] -= 1
            repeatedCount += 1
        }
    }

    /// Notes what made a refused row too long.
    mutating func add(refused event: FileEvent) {
        guard hasColumns, longNote == nil, event.byteCount > Limits.notesBytes,
            case .event(let bytes) = event.content, (try? document.parse(bytes.span)) != nil,
            let notes = document.member("notes", of: document.root, in: bytes.span),
            document[notes].range.count > Limits.notesBytes,
            let longest = document.elements(of: notes).flatMap({
                document.namedValues(of: $0, in: bytes)
            })
            .max(by: { document[$0.value].range.count < document[$1.value].range.count })
        else { return }
        longNote = Finding(line: event.line, text: options.column(of: longest.name))
    }

    /// Counts a row that is ok by whether it has a status.
    private mutating func countGoodRow(_ members: [Member], line: UInt64, isNew: Bool) {
        // The level of a log's line says too little about a run.
        let statuses = members.filter {
            [.status, .success].contains(kind(of: Self.lastName(of: $0.name)))
                && Self.lastName(of: $0.name).lowercased() != "level"
        }
        let own = statuses.filter { !$0.isNested && $0.isPlain }
        // `files_ok` with a 1 is a count.
        if own.contains(where: { isGood($0) && ($0.text != "1" || !$0.name.contains("_")) }) {
            goodStatusCount += 1
        }
        // `inspect` names no other statuses than the row's own, so these must all be good.
        guard isNew, own.isEmpty, statuses.isEmpty || !statuses.allSatisfy({ isGood($0) }),
            !members.contains(where: {
                $0.text == "0"
                    && [$0.name, options.column(of: $0.name)].contains {
                        ColumnHints($0).isExitCode
                    }
            })
        else { return }
        withoutStatus = withoutStatus ?? Finding(line: line, text: "a missing status as ok")
        withoutStatus?.count += 1
    }

    private mutating func isGood(_ status: Member) -> Bool {
        JobStatus.isGood(status.text) || JobStatus.outcome(ofHTTP: status.text) == .ok
            || kind(of: Self.lastName(of: status.name)) == .success
                && ["1", "yes", "y", "t"].contains(status.text.lowercased())
    }

    /// Looks for members that say something else than the outcome.
    private mutating func inspect(_ members: [Member], _ outcome: EventOutcome, line: UInt64) {
        var (failures, isVouched): ([(name: String, text: String)], Bool) = ([], false)
        var all = members.filter(\.isPlain)
        let parts = outcome == .ok && hasColumns ? all.filter(\.isNested) : []
        all.removeAll(where: \.isNested)
        if outcome == .failed {
            // An error has failed the run, although no status says so.
            all = all.filter { kind(of: $0.name) == .status }
            guard !all.contains(where: { JobStatus.outcome(ofJob: $0.text) == .failed }) else {
                return
            }
        }
        for member in all {
            let (name, text, kind) = (member.name, member.text, kind(of: member.name))
            // `rows_ok` is a count.
            if kind == .success, Int(text) ?? 0 > 1 { continue }
            if kind == .status || kind == .success {
                hasHTTPSuccess = hasHTTPSuccess || JobStatus.outcome(ofHTTP: text) == .ok
                let agrees = outcome == .ok ? isGood(member) : JobStatus.isUnfinished(text)
                isVouched = isVouched || agrees
                guard !agrees else { continue }
                noteAdvice(on: name, text, countedAs: outcome, line: line)
                let cause = outcome == .failed ? " for the error beside it" : ""
                let quoted =
                    "\(name) “\(Table.shorten(text, to: 40))” as \(outcome.name)\(cause)"
                // `CANCELLED by 17` and `CANCELLED by 18` are one status.
                let key = "\(name) \(outcome) \(text.prefix(40).split(separator: " ").first ?? "")"
                Self.count(Finding(line: line, text: quoted), as: key, in: &unknownStatuses)
            } else if hasColumns, text.utf8.count <= 200 || Self.isResult(name),
                OutcomeDecision.reportsFailure(status: text, isError: kind == .error)
            {
                failures.append((name, text))
            }
        }
        failures = failures.filter {
            !isVouched
                || kind(of: $0.name) == .other
                    && (StatusWords.isShort($0.text) || Self.isResult($0.name))
        }
        failures += parts.filter { reportsFailure($0.text, asPart: $0.name) }.map {
            ($0.name, $0.text)
        }
        // A list may have a member several times.
        var counted: Set<String> = []
        for (name, text) in failures where counted.insert(name).inserted {
            let finding = Finding(line: line, text: Table.shorten(text, to: 40))
            Self.count(finding, as: name, in: &ignoredFailures)
            noteFailure(in: name, text, for: target(forFailureIn: name), line: line)
        }
    }

    /// Notes what `--columns` would need to judge a status that does not agree with the outcome.
    private mutating func noteAdvice(
        on name: String, _ text: String, countedAs outcome: EventOutcome, line: UInt64
    ) {
        // As an exit code, the 1 of a success would be a failure.
        let isFlag = kind(of: name) == .success || kind(of: options.column(of: name)) == .success
        let http: EventOutcome? = JobStatus.outcome(ofHTTP: text)
        if !isFlag, http == nil, Int(text) != nil {
            exitCodeAdvice =
                ". For exit codes, " + options.advice(toUse: name, as: "notes.exit_code")
        } else if isFlag, outcome == .ok {
            statusAdvice =
                ". If it says whether a run worked, "
                + options.advice(toUse: name, as: "notes.success")
            noteFailure(in: name, text, for: "notes.success", line: line)
        } else if let meant = JobStatus.outcome(ofJob: text) ?? http, meant != outcome {
            statusAdvice =
                ". If it is a job's status, " + options.advice(toUse: name, as: "outcome")
            if meant == .failed { noteFailure(in: name, text, for: "outcome", line: line) }
        }
    }

    /// `target`: what `--columns` must make of the member, for it to decide the outcome.
    private mutating func noteFailure(
        in name: String, _ text: String, for target: String, line: UInt64
    ) {
        guard hiddenFailure == nil, !name.contains(Self.listMark), !options.places(note: name)
        else { return }
        // A shell or a comma would end the name.
        let note = "notes." + name.filter { $0.isLetter || $0.isNumber || "_.".contains($0) }
        hiddenFailure =
            "line \(line): \(name.abbreviated) “\(Table.shorten(text, to: 40))” seems to report a failure, but the run "
            + "would not count as failed. If it should, \(options.advice(toUse: name, as: target)). "
            + "Otherwise \(options.advice(toUse: name, as: note))"
    }

    private func target(forFailureIn name: String) -> String {
        kinds[Self.lastName(of: name)] == .error ? "notes.error" : "outcome"
    }

    private mutating func reportsFailure(_ text: String, asPart path: String) -> Bool {
        switch kind(of: Self.lastName(of: path)) {
        case .status: JobStatus.outcome(ofJob: text) == .failed
        case .success: text == "false"
        case .error: OutcomeDecision.reportsFailure(status: text, isError: true)
        case .other: false
        }
    }

    /// A failure in `execution_result` or `result_text` is worth a warning even beside the status `completed`.
    private static func isResult(_ name: String) -> Bool {
        let key = name.lowercased().filter(\.isLetter)
        return key.hasSuffix("result")
            || ["resulttext", "resultsummary", "resultmessage"].contains(key)
    }

    private static func lastName(of path: String) -> String {
        String(path.split(separator: ".").last ?? "")
    }

    private mutating func kind(of name: String) -> Kind {
        if let kind = kinds[name] { return kind }
        let (key, hints) = (name.lowercased().filter { $0 != "_" }, ColumnHints(name))
        let isStatus = key == "outcome" || OutcomeDecision.statusNames.contains(key)
        let kind: Kind =
            isStatus ? .status : hints.isSuccess ? .success : hints.isError ? .error : .other
        if kinds.count < 1_000 { kinds[name] = kind }
        return kind
    }

    /// The plain values of the objects in the notes. Nested members are about anything, so only those
    /// count whose names are about an outcome. They have paths such as `steps.fetch.status`.
    private mutating func members(of object: Int, _ bytes: [UInt8], under path: [String] = [])
        -> [Member]
    {
        var found: [Member] = []
        for (name, value) in document.namedValues(of: object, in: bytes) {
            switch document.kind(value) {
            case .object where path.count < 3:
                found += members(of: value, bytes, under: path + [name])
            case .array where path.count < 3:
                let inner: [String] = path + [name + Self.listMark]
                for element in document.elements(of: value) {
                    found += members(of: element, bytes, under: inner)
                }
            case .object, .array, .null: break
            default:
                guard path.isEmpty || kind(of: name) != .other else { continue }
                let text =
                    document.string(value, from: bytes.span)
                    ?? String(decoding: bytes[document[value].range], as: UTF8.self)
                let fullName = (path + [name]).joined(separator: ".")
                found.append(Member(name: fullName, text: text, isNested: !path.isEmpty))
            }
        }
        return found
    }

    /// Beyond the limit, all count under one empty key.
    private static func count(_ finding: Finding, as key: String, in all: inout [String: Finding]) {
        all[all[key] != nil || all.count < namedLimit ? key : "", default: finding].count += 1
    }

    // MARK: Results

    /// Whether no row was recorded before this import under the id that it has now.
    var areAllNew: Bool { !hasKnownRows && replacedCount == 0 }

    /// Whether a row has this id, which has no escapes in JSON.
    func has(id: String) -> Bool { ids.contains(Array("\"\(id)\"".utf8)[...].hashValue) }

    /// Empty without rows.
    func text(skipped: UInt64) -> String {
        let counts = EventOutcome.allCases.map { "\(outcomes[Int($0.rawValue)]) \($0.name)" }
        guard outcomes.contains(where: { $0 > 0 }) else { return "" }
        return "outcomes: \(counts.joined(separator: ", "))\(hasKnownRows ? " in the file" : "")"
            + (skipped > 0 ? "; \(Counted.text(skipped, "row")) skipped" : "") + "\n"
            + (hasColumns && replacedCount > 0
                ? "\(Counted.text(replacedCount, "row has", "rows have")) changed an event that was already there.\n"
                : "")
    }

    var outcomesJSON: JSONObject {
        var counts: JSONObject = [:]
        for outcome in EventOutcome.allCases {
            counts.add(outcome.name, outcomes[Int(outcome.rawValue)])
        }
        return counts
    }

    /// Flags that make each row differ from all earlier revisions of its event; nil if none do.
    private var renewal: String? {
        hasOwnUpdatedIn ? nil : "--set updated_in=import-\(Clock.wallMicroseconds() / 1_000)"
    }

    private static func moveAdvice(to application: String) -> String {
        " If some are not in \(application) and should be, remove those with `daybook erase`, and import again with --anew 2."
    }

    /// Says what became of events that an earlier import has recorded. `application`: that of the flag.
    func explainEarlierEvents(application: String?) {
        // Scheduled imports of a growing log repeat and revise rows, and cron would mail each note.
        let isWatched: Bool = StandardStream.error.isTerminal
        if hasKnownRows, hasColumns && isWatched && !hasOtherFlags || application != nil {
            let other: String = application.map { " (also if that is not \($0))" } ?? ""
            let advice: String? = renewal.map {
                " To overwrite their content with this file's rows, even where those are older, add \($0)"
            }
            Warnings.print(
                "note: events that were already there keep their application\(other), their times "
                    + "and any later revision, so they may differ from the file."
                    + (application.map(Self.moveAdvice) ?? "") + (hasColumns ? advice ?? "" : "")
            )
        }
        guard replacedCount > 0, hasOtherFlags || application != nil && isWatched else { return }
        let advice: String? = renewal.map {
            " To undo that, import again with the earlier flags and \($0)"
        }
        Warnings.print(
            "\(hasOtherFlags ? "warning" : "note"): \(Counted.text(replacedCount, "row was", "rows were")) "
                + "imported before with other \(hasOtherFlags ? "flags" : "content"), and got a new revision."
                + (application.map {
                    " An event stays in the application that first recorded it."
                        + Self.moveAdvice(to: $0)
                } ?? "")
                + (hasOtherFlags ? advice ?? "" : ""))
    }

    func printWarnings() {
        func sorted(_ all: [String: Finding]) -> [(key: String, value: Finding)] {
            all.sorted { ($0.value.line, $0.key) < ($1.value.line, $1.key) }
        }
        func rows(_ finding: Finding) -> String {
            "\(Counted.text(finding.count, "row")), first in line \(finding.line)"
        }
        // Some logs have a status only for failures.
        let missing =
            withoutStatus.flatMap {
                3 * goodStatusCount >= $0.count ? [(key: "status", value: $0)] : nil
            } ?? []
        let statuses = (missing + sorted(unknownStatuses)).map {
            "\($0.isEmpty ? "further values" : $1.text) (\(rows($1)))"
        }
        if !statuses.isEmpty {
            Warnings.print(
                "warning: check these outcomes. Daybook counts " + statuses.joined(separator: "; ")
                    + statusAdvice + (hasHTTPSuccess ? "" : exitCodeAdvice ?? ""))
        }
        // The members of lists all get the same advice, so one stands for the others.
        let listed: String? = sorted(ignoredFailures).first { $0.key.contains(Self.listMark) }?.key
        for (name, finding) in sorted(ignoredFailures)
        where !name.isEmpty && (name == listed || !name.contains(Self.listMark)) {
            let advice =
                name == listed
                ? "change the status of such runs in the file"
                : options.advice(toUse: name, as: target(forFailureIn: name))
            Warnings.print(
                "warning: \(name) seems to report a failure, such as “\(finding.text)”, in runs that do not "
                    + "count as failed (\(rows(finding))). If it should decide, \(advice)")
        }
        if let longNote {
            Warnings.print(
                "note: the notes of an event may have \(Limits.notesBytes) bytes. To record line "
                    + "\(longNote.line), shorten its \(Table.shorten(longNote.text, to: 64)) in the file and import that again"
            )
        }
        if repeatedCount > 0 {
            Warnings.print(
                "warning: \(Counted.text(repeatedCount, "row is", "rows are")) the same in every column "
                    + "as an earlier one, and so no further event. If they are runs of their own, "
                    + "import the file with --keep-repeats")
        }
    }
}
