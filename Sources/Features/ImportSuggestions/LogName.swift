/// Names the job of a log that has no column for it.
enum LogName {
    /// Words that the logs and folders of unrelated jobs have in common.
    private static let commonWords: Set<String> = [
        "log", "logs", "run", "runs", "runlog", "history", "job", "jobs", "joblog", "tasks",
        "builds",
        "pipeline", "etl", "scheduler", "status", "state", "data", "out", "output", "outputs",
        "results", "reports", "docs", "public", "var", "tmp", "temp", "opt", "srv", "lib", "root",
        "desktop", "documents", "downloads", "dados", "datos", "execucoes", "ejecuciones",
    ]

    /// The file's name without its extension, and without the date or number that rotation adds.
    /// A name such as `fetch_log` comes after that of its project's folder, to keep projects apart.
    static func of(absolutePath path: String) -> String {
        var parts = path.split(separator: "/")
        let file = words(of: parts.popLast()?.split(separator: ".").first ?? "")
        let name = file.joined(separator: "_")
        // A home directory is named after a person.
        if parts.first == "home" { parts = Array(parts.dropFirst(2)) }
        guard file.isEmpty || file.contains(where: isCommon),
            let project = parts.last(where: { !words(of: $0).allSatisfy(isCommon) })
        else { return name }
        return name.isEmpty ? String(project) : "\(project)/\(name)"
    }

    private static func words(of name: Substring) -> [Substring] {
        name.split { !$0.isLetter && !$0.isNumber }.filter { $0.first?.isLetter == true }
    }

    private static func isCommon(_ word: Substring) -> Bool {
        commonWords.contains(word.lowercased())
    }
}
