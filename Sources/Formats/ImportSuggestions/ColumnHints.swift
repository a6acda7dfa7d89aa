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
    private static let lengths: [String] = [
        "dura", "durée", "dauer", "elapsed", "laufzeit", "runtime", "walltime", "took", "timetaken",
        "exectime", "executiontime", "processingtime", "totaltime", "tiempo",
    ]
    private static let otherLengths: [String] = [
        "limit", "cpu", "avg", "average", "max", "expected", "queue", "wait", "ns", "days",
        "mean", "median", "per", "since", "video", "audio", "clip", "track", "media", "timeout",
    ]
    private static let units: [(target: String, words: Set<String>)] = [
        ("duration_us", ["us", "micros", "microseconds"]),
        ("duration_ms", ["ms", "msec", "millis", "millisecond", "milliseconds"]),
        (
            "duration_s",
            ["s", "sec", "secs", "second", "seconds", "seg", "segundos", "sek", "sekunden"]
        ),
        ("duration_min", ["min", "mins", "minute", "minutes", "minutos", "minuten", "mm"]),
        ("duration_h", ["h", "hrs", "hours", "horas", "stunden"]),
    ]
    private static let errorKeys: Set<String> = [
        "fehler", "fehlercode", "fehlernummer", "erreur", "errore", "erro", "fout", "err",
        "errcode",
        "errorno", "errornr", "errornum", "errornumber", "errormessage", "errormsg", "exception",
        "failurereason",
    ]
    private static let exitKeys: Set<String> = [
        "rc", "returncode", "retcode", "exit", "exitval", "exitstatus", "errorlevel", "resultcode",
        "lastresult", "lasttaskresult",
    ]

    /// Words for an error, also in languages that the outcome's rules do not know.
    private static let errorWords: Set<String> = [
        "error", "errors", "errores", "erro", "erros", "errore", "errori", "erreur", "erreurs",
        "eroare", "erori", "hata", "błąd", "blad", "chyba", "hiba", "virhe", "fejl", "feil",
        "ошибка",
    ]
    /// These are about the run in `job_failed`, but count items in `mails_failed`.
    private static let failureWords: Set<String> = [
        "failed", "failures", "interrupted", "aborted", "cancelled", "crashed", "killed", "fallo",
        "fallos", "falhas",
    ]
    private static let runWords: Set<String> = [
        "is", "was", "has", "final", "overall", "run", "job", "task", "state", "result", "summary",
    ]
    /// Words which show that a column does not count errors, as in `error_rate`.
    private static let errorMeasures: Set<String> = [
        "rate", "ratio", "pct", "percent", "threshold", "max", "limit", "mean", "abs", "absolute",
        "std", "squared", "margin", "log", "file", "path",
    ]

    let key: String
    let words: [String]

    /// `isQualified`: the table's name before `::` counts too.
    package init(_ text: String, isQualified: Bool = false) {
        key = ColumnKey(text).text
        var (words, previous): ([String], Character) = ([], " ")
        for next in (isQualified ? text : ColumnKey.field(of: text)).prefix(200) {
            if next.isLetter, !previous.isLetter || next.isUppercase && previous.isLowercase {
                words.append("")
            }
            if next.isLetter { words[words.count - 1] += next.lowercased() }
            previous = next
        }
        self.words = words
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
    /// Whether any value but zero and false is a failure.
    package var isError: Bool {
        isExitCodeOrError || isWordForFailure
            || !Self.errorWords.union(Self.failureWords).isDisjoint(with: words)
                && words.count <= 3 && Self.errorMeasures.isDisjoint(with: words)
    }
    /// Whether it is one word that would fail a run as a note, in any language that those rules know.
    private var isWordForFailure: Bool {
        let notes = Array("[\"\(words.joined())\"]".utf8)
        return words.count == 1
            && OutcomeDecision(notes: notes.span, hasStopTime: true).outcome == .failed
    }
    /// Whether its numbers count the items that a run could not handle.
    var countsItems: Bool {
        !isAboutRun && !Self.failureWords.isDisjoint(with: words) && !isExitCodeOrError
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
    var isExitCodeOrError: Bool { Self.errorKeys.contains(key) || Self.exitKeys.contains(key) }
    package var isExitCode: Bool { key == "exitcode" || Self.exitKeys.contains(key) }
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
            && !words.contains(where: Self.otherLengths.contains)
    }

    /// The target in `--columns`, such as `duration_ms`, if the column is a run's duration.
    var durationTarget: String? {
        let unit = Self.units.first { !$0.words.isDisjoint(with: words.suffix(1)) }?.target
        let isLength =
            Self.lengths.contains { key.contains($0) }
            || unit != nil && (words.contains("time") || words.dropLast().last == "total")
            || words.contains("tempo") || words.first == "latency"
            || ["seconds", "secs", "minutes"].contains(key)
        guard isLength, !words.contains(where: Self.otherLengths.contains), !key.contains("limit"),
            !key.contains("cpu")
        else { return nil }
        return unit ?? "duration"
    }
}
