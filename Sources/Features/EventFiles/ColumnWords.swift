import Records

// Invariant: `isError` and `role` never change, because `JSONSample` locates runs with them.

/// The words of a column's name, and whether they mean an error or a duration.
package struct ColumnWords {
    /// The fact about a run that a nested member holds.
    package enum Role: CaseIterable { case status, start, stop, duration }

    private static let lengths: [String] = [
        "dura", "durée", "dauer", "elapsed", "laufzeit", "runtime", "walltime", "took", "timetaken",
        "exectime", "executiontime", "processingtime", "totaltime", "tiempo",
    ]
    package static let otherLengths: [String] = [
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
    package static let failureWords: Set<String> = [
        "failed", "failures", "interrupted", "aborted", "cancelled", "crashed", "killed", "fallo",
        "fallos", "falhas",
    ]
    /// Words which show that a column does not count errors, as in `error_rate`.
    private static let errorMeasures: Set<String> = [
        "rate", "ratio", "pct", "percent", "threshold", "max", "limit", "mean", "abs", "absolute",
        "std", "squared", "margin", "log", "file", "path",
    ]

    package let key: String
    package let words: [String]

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
    package var isExitCodeOrError: Bool {
        Self.errorKeys.contains(key) || Self.exitKeys.contains(key)
    }
    package var isExitCode: Bool { key == "exitcode" || Self.exitKeys.contains(key) }

    /// The target in `--columns`, such as `duration_ms`, if the column is a run's duration.
    package var durationTarget: String? {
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

    /// Nested members are about anything, so only the plainest words count.
    package var role: Role? {
        switch key {
        case "status": return .status
        case "startedat", "starttime": return .start
        case "finishedat", "endedat", "completedat", "endtime": return .stop
        default:
            let isPlain = ["duration", "elapsed"].contains(where: key.contains)
            return isPlain && durationTarget != nil ? .duration : nil
        }
    }
}
