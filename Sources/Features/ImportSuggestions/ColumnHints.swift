import EventFiles
import Records

/// Guesses a column's purpose from the words in its name: `jobStartTime` has job, start and time.
package struct ColumnHints {
    /// The beginnings of words for a host and for a file.
    private static let places: [String: [String]] = [
        "host_name": ["host", "server", "serveur", "servidor", "machine", "computer", "node"],
        "file_name": ["file", "database", "datei", "fichier"],
    ]
    private static let starts: [String] = [
        "start", "begin", "began", "triggered", "launched", "anfang", "début", "debut", "inicio",
        "início", "inizio",
    ]
    private static let stops: [String] = [
        "stop", "end", "fin", "fim", "complet", "termin", "término",
    ]
    private static let bookkeeping: [String] = [
        "creat", "modif", "upd", "insert", "submit", "queue", "schedul", "next", "last",
        "erstell",
    ]
    private static let times: [String] = [
        "time", "date", "datum", "zeit", "fecha", "data", "hora", "ts", "at", "when", "epoch",
    ]
    private static let runWords: Set<String> = [
        "is", "was", "has", "final", "overall", "run", "job", "task", "state", "result", "summary",
    ]

    private let name: ColumnWords
    var key: String { name.key }
    var words: [String] { name.words }

    /// `isQualified`: the table's name before `::` counts too.
    package init(_ text: String, isQualified: Bool = false) {
        name = ColumnWords(text, isQualified: isQualified)
    }

    private func hasWord(beginning prefixes: [String]) -> Bool {
        words.contains { word in prefixes.contains { word.hasPrefix($0) } }
    }

    private func has(_ hints: [String]) -> Bool {
        hasWord(beginning: hints) || hints.contains { key.hasSuffix($0) }
    }

    /// Whether it suits `host_name` or `file_name`. `Profile` and `file_hash` name no file.
    func names(_ parameter: String) -> Bool {
        let hints = Self.places[parameter] ?? []
        return key.hasSuffix("name")
            ? hasWord(beginning: hints)
            : !words.isEmpty && words.allSatisfy { hints.contains(where: $0.hasPrefix) }
    }

    var isStart: Bool { has(Self.starts) }
    var isStop: Bool { has(Self.stops) }
    /// The time of the record, or of something else than the run.
    var isBookkeeping: Bool { hasWord(beginning: Self.bookkeeping) }
    var isModification: Bool { hasWord(beginning: ["modif", "upd"]) }
    var isTime: Bool { isStart || isStop || isBookkeeping || has(Self.times) }
    package var isError: Bool { name.isError }
    /// Whether its numbers count the items that a run could not handle.
    var countsItems: Bool {
        !isAboutRun && !ColumnWords.failureWords.isDisjoint(with: words) && !isExitCodeOrError
    }
    /// Whether its last word is about the whole run, and not about a part.
    var isAboutRun: Bool { words.dropLast().allSatisfy(Self.runWords.contains) }
    var isStatus: Bool {
        isAboutRun && ["status", "estado", "statut", "stato", "durum"].contains(words.last ?? "")
    }
    var mayBeHTTPStatus: Bool {
        words.contains("http") || isStatus
            || ["statuscode", "responsecode", "responsestatus"].contains(key)
    }
    var isUTC: Bool { words.contains("utc") || words.contains("gmt") }
    var isExitCodeOrError: Bool { name.isExitCodeOrError }
    package var isExitCode: Bool { name.isExitCode }
    /// Whether false is a failure.
    package var isSuccess: Bool {
        ["success", "issuccess", "successful", "succeeded", "ok", "passed"].contains(key)
            || words.count == 2 && ["ok", "success", "successful", "succeeded"].contains(words[1])
                && !["not", "no", "non"].contains(words[0])
    }
    var isMessage: Bool { ["message", "msg", "meldung", "mensaje", "mensagem"].contains(key) }

    /// Whether the outcome's rules know it.
    var decidesOutcome: Bool {
        NotesObject.decidesOutcome(key) || OutcomeDecision.statusNames.contains(key)
    }

    /// Whether the name is typical of a log's header.
    var isKnown: Bool {
        isTime || decidesOutcome || isError || durationTarget != nil
            || JobColumnGuess.namesJob(self)
    }

    /// Whether numbers in it would be the length of a run, as in `build_time`.
    var mayBeDuration: Bool {
        words.count > 1 && words.last == "time" && !isStart && !isStop && !isBookkeeping
            && !words.contains(where: ColumnWords.otherLengths.contains)
    }

    var durationTarget: String? { name.durationTarget }
}
