import JSON
import Records

/// The first objects of a JSON text, to tell a log with other names from a file of events.
struct JSONSample {
    private enum Role: CaseIterable { case status, start, stop, duration }

    private static let objectLimit: Int = 200
    private static let nameLimit: Int = 256

    /// In the order in which they first occur.
    private(set) var names: [String] = []
    private var objects: [[String: String]] = []
    /// The offset after the last of them.
    private var end: Int
    /// The paths of deeper members that describe a run, such as `stats.duration`.
    private var nested: [Role: Set<String>] = [:]
    /// The path of the first nested member that is named like a secret. No flag can leave it out.
    private var secret: String?
    /// The first member that lists objects with times, which may be the real runs.
    private var datedList: String?

    /// Whether the text begins as JSON does, and not as `[Start],[End]` or `{6F9619FF-…}`.
    static func isJSON(_ text: ArraySlice<UInt8>) -> Bool {
        guard text.first == UInt8(ascii: "{") || text.first == UInt8(ascii: "[") else {
            return false
        }
        let next = text.first { $0 > 0x20 && !"{[,".utf8.contains($0) }
        return next.map { "\"}]/#".utf8.contains($0) } ?? true
    }

    /// The offset after the first brace, if the text is one object whose members are runs.
    static func startOfKeyedRuns(in bytes: [UInt8], _ options: EventFile.Options) -> Int? {
        guard let brace = bytes.firstIndex(where: { $0 > 0x20 }), bytes[brace] == UInt8(ascii: "{"),
            options.constant("start_time") == nil
        else { return nil }
        let sample = JSONSample(bytes, from: brace + 1, isKeyed: true)
        // Runs are alike. The sections of one run, or of a report, are not.
        let shared: [String] = sample.names.filter { name in
            2 * sample.objects.count { $0[name] != nil } > sample.objects.count
        }
        let dated: Int = sample.objects.count { object in
            shared.contains { CellTime.time(object[$0] ?? "") != nil }
        }
        guard dated > 2, shared.count > 1 else { return nil }
        // What follows is another run, the closing brace, or a key at which the sample is cut off.
        let rest = bytes[sample.end...].filter { $0 > 0x20 && $0 != UInt8(ascii: ",") }
        let isOver: Bool = rest == [UInt8(ascii: "}")] || !rest.contains(where: "{}[".utf8.contains)
        return isOver || KeyedRun(rest, at: 0) != nil ? brace + 1 : nil
    }

    /// Reads from `start` to the first thing that is no object. `isKeyed`: each has a key before it.
    init(_ bytes: [UInt8], from start: Int, isKeyed: Bool = false) {
        var document = JSONDocument()
        end = start
        while objects.count < Self.objectLimit,
            let first = bytes[end...].firstIndex(where: { $0 > 0x20 && !"[,".utf8.contains($0) }
            ),
            let brace = isKeyed ? KeyedRun(bytes, at: first)?.start : first,
            bytes[brace] == UInt8(ascii: "{"),
            let next = try? document.parseFirst(bytes.span, in: brace..<bytes.count)
        {
            objects.append(cells(of: document, bytes))
            end = next
        }
        // The empty column makes the suggestion keep the keys in the notes.
        if isKeyed { names.append(KeyedRun.member) }
    }

    private mutating func cells(of document: JSONDocument, _ bytes: [UInt8]) -> [String: String] {
        func text(_ value: Int) -> String {
            document.string(value, from: bytes.span)
                ?? String(decoding: bytes[document[value].range].prefix(1_000), as: UTF8.self)
        }
        func isDated(list: Int) -> Bool {
            guard let first = document.firstChild(of: list), document.kind(first) == .object
            else { return false }
            return document.namedValues(of: first, in: bytes).prefix(Self.nameLimit).contains {
                ColumnHints($0.0).isTime && CellTime.time(text($0.1)) != nil
            }
        }
        var cells: [String: String] = [:]
        func add(_ object: Int, under path: [String]) {
            for (name, value) in document.namedValues(of: object, in: bytes) {
                let (kind, column) = (document.kind(value), (path + [name]).joined(separator: "."))
                if path.isEmpty, names.count < Self.nameLimit, !names.contains(name) {
                    names.append(name)
                }
                let isCompound = kind == .object || kind == .array
                if path.isEmpty, kind != .null {
                    // Of a list or an object, the guess needs to know only that it is no time or name.
                    cells[name] = isCompound && !ColumnHints(name).isError ? "[…]" : text(value)
                }
                if kind == .object {
                    if path.count < 2, !name.contains(".") { add(value, under: path + [name]) }
                } else if kind == .array {
                    if path.isEmpty, datedList == nil, isDated(list: value) { datedList = name }
                } else if kind == .null || path.isEmpty {
                    continue
                } else if ColumnGuess.secretKeys.contains(ColumnKey(name).text) {
                    let isOmitted = ColumnGuess.secretKeys.contains(ColumnKey(path[0]).text)
                    secret = secret ?? (isOmitted ? nil : column)
                } else if let role = Self.role(of: name), !name.contains(".") {
                    nested[role, default: []].insert(column)
                    cells[column] = text(value)
                }
            }
        }
        add(document.root, under: [])
        return cells
    }

    /// Nested members are about anything, so only the plainest words count.
    private static func role(of name: String) -> Role? {
        let hints = ColumnHints(name)
        switch hints.key {
        case "status": return .status
        case "startedat", "starttime": return .start
        case "finishedat", "endedat", "completedat", "endtime": return .stop
        default:
            let isPlain = ["duration", "elapsed"].contains(where: hints.key.contains)
            return isPlain && hints.durationTarget != nil ? .duration : nil
        }
    }

    var hasTimes: Bool {
        DBTResults.matches(names)
            || objects.contains { object in
                names.contains { CellTime.time(object[$0] ?? "") != nil }
            }
    }

    /// With flags that read it, if no object comes close to an event.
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
        if DBTResults.matches(names) {
            return UnreadableFile(
                reason, suggestion: DBTResults.flags(names, options), doubts: DBTResults.doubts)
        }
        guard let guess = ColumnGuess(table, options), var flags = guess.flags(),
            flags[1].contains("=")
        else { return nil }
        var doubts: [String] = guess.doubts()
        // Unlike a table's cell, the number 0 fails a run only if --columns names it.
        for name in names where NotesObject.Member(name).isSuccess && !flags[1].contains("outcome=")
        {
            let values = Set(objects.compactMap { $0[name] })
            guard values.contains("0"), values.isSubset(of: ["0", "1"]) else { continue }
            let target = "notes.\(ColumnKey(name).text)"
            flags[1] += ",\(target)=\(ColumnKey(name).text)"
            doubts.append(
                "\(name.abbreviated) fails a run if it is 0. If it only counts items, leave out \(target)."
            )
        }
        if let datedList {
            doubts.append(
                "The objects under \(datedList.abbreviated) have times too, but only go into the notes. If they are the runs, extract them first, as with jq."
            )
        }
        if let secret {
            doubts.append(
                "\(secret.abbreviated) looks like a secret, and would be recorded. Remove it from the file first."
            )
        }
        return UnreadableFile(reason, suggestion: flags, doubts: doubts)
    }

    /// A member in `--columns` that no object has, spelt almost like an unused one that suits its use.
    /// Objects that need no `--columns` are read in any case, as they were when it applied only to tables.
    private func typo(_ options: EventFile.Options) -> UnreadableFile? {
        guard !options.neededParameters.allSatisfy(names.contains) else { return nil }
        let keys: [String] = names.map { ColumnKey($0).text }
        let used: [String] = options.assignments.map { ColumnKey($0.column).text }
        // Short names such as `id` and `pid` are alike by chance, and good runs may all lack an `error`.
        for (assignment, key) in zip(options.assignments, used)
        where !keys.contains(key) && !assignment.column.contains(where: ".+".contains)
            && key.count > 4 && !ColumnHints(key).decidesOutcome
        {
            let meant = zip(names, keys).first { name, other in
                let limit: Int = ColumnGuess.secretKeys.contains(other) ? 2 : 1
                return !used.contains(other) && abs(key.count - other.count) <= limit
                    && Spelling.distance(Array(key), Array(other)) <= limit
                    && suits(name, assignment.target)
            }
            guard let name = meant?.0 else { continue }
            return UnreadableFile(
                "has no member \(assignment.column.abbreviated): did you mean \(name.abbreviated)?")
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
        return paths.prefix(Self.nameLimit).filter { path in
            objects.contains { StatusWords.outcome(ofJob: $0[path] ?? "") == .failed }
        }
    }

    private var table: TableSample {
        var text = TextWindow()
        let taken = Set(names.compactMap(Self.role))
        let names: [String] = names + Role.allCases.filter { !taken.contains($0) }.flatMap(columns)
        for row in [names] + objects.map({ object in names.map { object[$0] ?? "" } }) {
            let cells = row.map { "\"\($0.replacing("\"", with: "\"\""))\"" }
            text.bytes += (cells.joined(separator: ",") + "\n").utf8
        }
        text.isAtEnd = true
        return TableSample(text)
    }
}
