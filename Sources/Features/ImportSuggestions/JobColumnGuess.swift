import EventFiles
import Times

/// Ranks the columns of a table as the name of the job, by points for their headers and their cells.
struct JobColumnGuess {
    /// Points for the word that a header is about, by its beginning.
    private static let subjects: [(points: Int, words: [String])] = [
        (9, ["script", "skript"]),
        (8, ["job", "task", "tarea", "tarefa", "proces", "prozess", "procedure", "workflow"]),
        (7, ["pipeline", "dag", "flow", "package", "program", "robot", "etl", "notebook"]),
        (6, ["command", "cmd", "tool", "scraper", "spider", "crawler", "monitor"]),
        (
            5,
            [
                "step", "stage", "etapa", "action", "activity", "operation", "phase", "function",
                "module", "routine", "rotina", "service", "component", "label",
            ]
        ),
        (
            3,
            [
                "source", "table", "dataset", "event", "entity", "kind", "category", "project",
                "agent",
            ]
        ),
    ]
    private static let nameWords: [String] = ["name", "nome", "nombre", "nom"]
    /// The points that `job_id` and the like have less than `job`.
    private static let endings: [String: Int] = ["id": 1, "path": 1, "file": 1, "type": 2]
    /// Words for people, secrets, prose and the circumstances of a run.
    private static let otherSubjects: Set<String> = [
        "user", "usuario", "account", "first", "last", "full", "customer", "owner", "author",
        "operator", "by", "mail", "email", "token", "key", "pass", "password", "desc",
        "description", "detail", "note", "comment", "message", "msg", "reason", "output", "hash",
        "uuid", "guid", "commit", "branch", "application", "env", "environment", "trigger",
        "severity", "status", "state", "result", "count", "size", "version", "url", "preview",
        "prompt", "content", "runner", "dir", "directory", "folder",
    ]
    /// Words which show that a header describes a run, as in `current_stage` and `trigger_source`.
    private static let circumstances: Set<String> = [
        "current", "last", "latest", "final", "next", "trigger", "version",
    ]
    /// The minimum score of a job column. Below it, the log is more likely that of a single job.
    private static let enough: Int = 2
    /// A header with so many points says that it names the job.
    private static let plain: Int = 7

    /// The best first.
    private let ranking: [(column: Int, points: Int)]

    /// `free`: the columns without another use. `isText`: whether the cells of one could be names.
    /// `moments`: the time of each row, in seconds.
    init(
        rows: [[String]], moments: [Double?], hints: [ColumnHints], free: [Int],
        isText: (Int) -> Bool
    ) {
        let headers = free.compactMap { column in Self.points(hints[column]).map { (column, $0) } }
        // Whatever it is called, a log begins with what has run, if several things run together.
        let leading: Int? = free.first { !hints[$0].names("host_name") && isText($0) }
        ranking = headers.filter { isText($0.0) }.map { column, header in
            let cells: [String] = rows.map { $0[column] }
            let isLeading: Bool =
                column == leading && !cells.contains("") && Self.runTogether(cells, at: moments)
            return (column, max(header, isLeading ? Self.enough : 0) + Self.points(cells))
        }.sorted { ($1.points, $0.column) < ($0.points, $1.column) }
    }

    /// The candidates, best first, without those that neither header nor cells speak for.
    var columns: [Int] { ranking.filter { $0.points > Self.enough - Self.plain }.map(\.column) }
    var best: Int? { ranking.first { $0.points >= Self.enough }?.column }

    static func namesJob(_ hints: ColumnHints) -> Bool { points(hints) ?? 0 >= plain }

    /// Whether many rows are soon followed by one with another value, as the parts of one batch are.
    private static func runTogether(_ cells: [String], at moments: [Double?]) -> Bool {
        let runs = zip(moments, cells).compactMap { time, cell in
            time.map { (time: $0, cell: cell) }
        }
        .sorted { $0.time < $1.time }
        let close = zip(runs, runs.dropFirst()).count {
            $0.cell != $1.cell && $1.time - $0.time <= 1_800
        }
        return 3 * close > max(runs.count - 1, 0)
    }

    /// Whether nearly each cell has its own value, with a number in it.
    static func areNumbered(_ cells: [String]) -> Bool {
        5 * Set(cells.filter { $0.contains(where: \.isNumber) }).count > 4 * cells.count
    }

    /// nil if the header is about something else. Its last word counts: `pipeline_stage` is a stage.
    private static func points(_ hints: ColumnHints) -> Int? {
        guard !hints.isError, !hints.isMessage, !hints.decidesOutcome, hints.words.first != "status"
        else { return nil }
        // `username` and `jobid` are two words.
        var words: [String] = hints.words.flatMap { word in
            ["name", "id", "path", "file", "type"].first {
                word.hasSuffix($0) && word.count > $0.count + 2
            }
            .map { [String(word.dropLast($0.count)), $0] } ?? [word]
        }
        let isNamed = words.contains(where: nameWords.contains)
        words.removeAll(where: nameWords.contains)
        let ending: String = words.last.flatMap { endings[$0] == nil ? nil : $0 } ?? ""
        if !ending.isEmpty { words.removeLast() }
        func known(_ word: String) -> Int? {
            // `files_processed` names no process, and `scripture` no script.
            subjects.first { subject in
                subject.words.contains { word.hasPrefix($0) && word.count <= $0.count + 2 }
            }.flatMap { word.hasSuffix("ed") ? nil : $0.points }
        }
        let last: String = words.last ?? ""
        if let points = known(last) {
            guard points >= plain || circumstances.isDisjoint(with: words) && words.count < 4 else {
                return nil
            }
            return ending.isEmpty && isNamed ? max(points, 6) : points - (endings[ending] ?? 0)
        }
        let isOther = words.contains {
            otherSubjects.contains($0)
                || $0.hasSuffix("s") && otherSubjects.contains("\($0.dropLast())")
        }
        guard !isOther, !words.contains("id"), ending != "id", ending != "path",
            !hints.names("host_name"), !hints.names("file_name")
        else { return nil }
        if isNamed, ending.isEmpty { return words.isEmpty ? plain : 5 }
        return max(ending == "type" ? 3 : 0, (words.compactMap(known).max() ?? 0) - 4)
    }

    /// Whether it is an absolute path or a URL, which is more likely what a job has worked on.
    private static func isAddress(_ cell: String) -> Bool {
        cell.hasPrefix("/") || cell.prefix(8).contains(":/") || cell.prefix(3).contains(":\\")
    }

    /// Names are short, stand in every row, and some come again. One value tells no jobs apart, and numbered ones are runs.
    private static func points(_ cells: [String]) -> Int {
        let filled: [String] = cells.filter { !ForeignTime.isBlank($0) }
        let prose: Int = filled.count {
            $0.count > 64 || $0.count { $0 == " " } > 4 || $0.contains("@") || isAddress($0)
        }
        // `21 °C` and `512MB` are quantities, but `01_stg` is a name.
        let quantities: Int = filled.count { cell in
            let unit = cell.trimmingPrefix("-").drop { $0.isNumber || $0 == "." }
            guard cell.trimmingPrefix("-").first?.isNumber == true else { return false }
            let symbol = unit.trimmingPrefix(" ")
            return symbol.count <= 3
                && symbol.allSatisfy { $0.isASCII && $0.isLetter || "°µ%/".contains($0) }
        }
        // `01etl` looks like a quantity too, so a header that plainly names the job still wins.
        guard 2 * quantities <= filled.count else { return enough - plain }
        let form: Int =
            (2 * prose > filled.count ? -3 : 0) + (10 * filled.count < 9 * cells.count ? -5 : 0)
        guard cells.count > 2 else { return form }
        let different = Set(cells).count
        // The `name` `Backup_20261124` is that of a run, but steps may have both names of their own and numbers.
        let stems: Int = Set(cells.map { $0.filter { !$0.isNumber } }).count
        // Nextflow numbers the calls of each step as in `align (7)`.
        let calls: Int = cells.count {
            $0.hasSuffix(")") && UInt16($0.dropLast().split(separator: "(").last ?? "") != nil
        }
        let areCalls: Bool = stems > 1 && 2 * calls > cells.count
        if areNumbered(cells), !areCalls, stems <= 1 + cells.count / 10 {
            return form - plain + enough - 1
        }
        return form
            + (different == 1
                ? -2 : areNumbered(cells) ? -4 : 2 * different <= cells.count ? 1 : 0)
    }
}
