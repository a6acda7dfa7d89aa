import EventFiles
import JSON
import Records

/// Tells a JSON log with other names from a file of events, and guesses a mapping for it.
struct JSONGuess {
    private typealias Role = ColumnWords.Role

    private let sample: JSONSample
    private var names: [String] { sample.names }
    private var objects: [[String: String]] { sample.objects }
    /// The paths of deeper members that describe a run, such as `stats.duration`.
    private var nested: [Role: Set<String>] = [:]
    /// The path of the first nested member that is named like a secret. No flag can leave it out.
    private var secret: String?
    /// The first member that lists objects with times, which may be the real runs.
    private var datedList: String?

    init(_ sample: JSONSample) {
        self.sample = sample
        let bytes = sample.bytes
        var document = JSONDocument()
        for range in sample.ranges where (try? document.parseFirst(bytes.span, in: range)) != nil {
            noteNestedMembers(of: document, bytes)
        }
    }

    private mutating func noteNestedMembers(of document: JSONDocument, _ bytes: [UInt8]) {
        func text(_ value: Int) -> String { document.sampleText(of: value, in: bytes) }
        func isDated(list: Int) -> Bool {
            guard let first = document.firstChild(of: list), document.kind(first) == .object
            else { return false }
            return document.namedValues(of: first, in: bytes).prefix(JSONSample.nameLimit).contains
            {
                ColumnHints($0.0).isTime && CellTime.time(text($0.1)) != nil
            }
        }
        func add(_ object: Int, under path: [String]) {
            for (name, value) in document.namedValues(of: object, in: bytes) {
                let (kind, column) = (document.kind(value), (path + [name]).joined(separator: "."))
                if kind == .object {
                    if path.count < 2, !name.contains(".") { add(value, under: path + [name]) }
                } else if kind == .array {
                    if path.isEmpty, datedList == nil, isDated(list: value) { datedList = name }
                } else if kind == .null || path.isEmpty {
                    continue
                } else if ColumnGuess.secretKeys.contains(ColumnKey(name).text) {
                    let isOmitted = ColumnGuess.secretKeys.contains(ColumnKey(path[0]).text)
                    secret = secret ?? (isOmitted ? nil : column)
                } else if let role = ColumnWords(name).role, !name.contains(".") {
                    nested[role, default: []].insert(column)
                }
            }
        }
        add(document.root, under: [])
    }

    /// An error for a misspelt member, or with suggested flags if no object is close to an event.
    /// `member`: where the objects are, unless at the top.
    func error(_ options: EventFile.Options, under member: String?) -> UnreadableFile? {
        let assigned = Set(options.assignments.compactMap { $0.target?.parameter })
        let lacking = options.neededParameters.filter {
            !assigned.contains($0) && !names.contains($0)
        }
        // An object with nothing but parameters is a faulty event.
        let isForeign = names.contains { name in !options.parameters.contains { $0.name == name } }
        if let typo = typo(options) { return typo }
        // An export of Daybook may begin with any number of removed revisions.
        let isExport =
            names.contains("sequence")
            && ["leaf_hash", "first_sequence"].contains(where: names.contains)
        guard isForeign, !isExport, lacking.count >= 2 else { return nil }
        let reason =
            "has objects\(member.map { " under \($0)" } ?? "") without \(lacking.joined(separator: ", "))"
        if sample.isFromDBT { return DBTResults.suggestion(names, options).error(reason) }
        return suggestion(options)?.error(reason)
    }

    private func suggestion(_ options: EventFile.Options) -> Suggestion? {
        guard let guess = ColumnGuess(table, options)?.suggestion(),
            case .named(var uses) = guess.mapping.columns
        else { return nil }
        var (mapping, warnings) = (guess.mapping, guess.warnings)
        let hasOutcome = uses.contains { $0.target == "outcome" }
        // Unlike a table's cell, the number 0 fails a run only if --columns names it.
        for name in names where NotesObject.Member(name).isSuccess && !hasOutcome {
            let values = Set(objects.compactMap { $0[name] })
            guard values.contains("0"), values.isSubset(of: ["0", "1"]) else { continue }
            let target = "notes.\(ColumnKey(name).text)"
            uses.append((target, ColumnKey(name).text))
            warnings.append(
                "\(name.abbreviated) fails a run if it is 0. If it only counts items, leave out \(target)."
            )
        }
        if let datedList {
            warnings.append(
                "The objects under \(datedList.abbreviated) have times too, but only go into the notes. If they are the runs, extract them first, as with jq."
            )
        }
        if let secret {
            warnings.append(
                "\(secret.abbreviated) looks like a secret, and would be recorded. Remove it from the file first."
            )
        }
        mapping.columns = .named(uses)
        return Suggestion(mapping: mapping, warnings: warnings)
    }

    /// A member in `--columns` that no object has, spelt almost like an unused one that suits its use.
    /// Objects that need no `--columns` are read in any case, unless a member to leave out would be kept.
    private func typo(_ options: EventFile.Options) -> UnreadableFile? {
        let needsColumns: Bool = !options.neededParameters.allSatisfy(names.contains)
        let keys: [String] = names.map { ColumnKey($0).text }
        let used: [String] = options.assignments.map { ColumnKey($0.column).text }
        // Short names such as `id` and `pid` are alike by chance, and good runs may all lack an `error`.
        for (assignment, key) in zip(options.assignments, used)
        where !keys.contains(key) && !assignment.column.contains(where: ".+".contains)
            && key.count > 4 && !ColumnHints(key).decidesOutcome
            && (needsColumns || assignment.target == nil && options.keepsOtherColumns)
        {
            let meant = zip(names, keys).first { name, other in
                let limit: Int = ColumnGuess.secretKeys.contains(other) ? 2 : 1
                return !used.contains(other) && abs(key.count - other.count) <= limit
                    && Spelling.distance(Array(key), Array(other)) <= limit
                    && suits(name, assignment.target)
            }
            guard let name = meant?.0 else { continue }
            return UnreadableFile(
                "has no field \(assignment.column.abbreviated): did you mean \(name.abbreviated)?")
        }
        return nil
    }

    /// Whether a member could have this use. Any could be left out.
    private func suits(_ name: String, _ target: ColumnTarget?) -> Bool {
        guard let target else { return true }
        let (hints, values) = (ColumnHints(name), objects.compactMap { $0[name] })
        if target.isOutcome {
            return hints.isStatus || values.contains(where: StatusWords.isStatus)
        }
        return switch target.parameter {
        case EventParameter.uniqueID, "start_time": true
        case "stop_time": hints.isStop || hints.isModification
        case EventParameter.notes:
            NotesObject.decidesOutcome(target.member ?? "")
                && (hints.isError || hints.isSuccess || hints.decidesOutcome)
        case let parameter where RunDuration.isTarget(parameter): hints.durationTarget != nil
        default:
            hints.names(target.parameter)
                || values.contains { $0.contains(where: \.isLetter) && !StatusWords.isStatus($0) }
        }
    }

    /// The nested members that describe the whole run, or else the statuses of parts that have failed.
    private func columns(in role: Role) -> [String] {
        let paths: [String] = nested[role]?.sorted() ?? []
        // Several times or durations are those of a run's parts.
        guard role == .status else { return paths.count == 1 ? paths : [] }
        let own: [String] = paths.filter { ColumnHints($0).isStatus }
        guard own.isEmpty else { return own }
        return paths.prefix(JSONSample.nameLimit).filter { path in
            objects.contains { JobStatus.outcome(ofJob: $0[path] ?? "") == .failed }
        }
    }

    private var table: TableSample {
        var text: [UInt8] = []
        let taken = Set(names.compactMap { ColumnWords($0).role })
        let names: [String] = names + Role.allCases.filter { !taken.contains($0) }.flatMap(columns)
        for row in [names] + objects.map({ object in names.map { object[$0] ?? "" } }) {
            let cells = row.map { "\"\($0.replacing("\"", with: "\"\""))\"" }
            text += (cells.joined(separator: ",") + "\n").utf8
        }
        return TableSample(whole: text)
    }
}
