package import Records

// Invariant: these lists never change. They decide the bytes of events, so another word would make a
// repeated import add revisions.

/// Reads the values of a status column, beyond the failures that the outcome's rules know.
package enum JobStatus {
    private static let good: Set<String> = [
        "ok", "okay", "success", "successful", "succeeded", "completed", "complete", "done",
        "finished",
        "passed", "pass", "info", "information", "debug", "true", "erfolg", "erfolgreich", "fertig",
        "succès", "réussi", "sucesso", "concluído", "concluido", "éxito", "exito", "exitoso",
        "completado", "successo", "geslaagd", "成功", "성공",
    ]
    /// Results of a health check. They must be the whole status: `Up to date` is not one.
    private static let reachable: Set<String> = ["up", "online", "healthy"]
    private static let unreachable: Set<String> = ["down", "offline", "unhealthy", "unreachable"]
    private static let unfinished: Set<String> = [
        "running", "started", "start", "starting", "pending", "queued", "in", "inprogress",
        "executing",
    ]
    /// An order with such a status is no failure, but a job is.
    private static let stopped: Set<String> = [
        "cancelled", "canceled", "cancelado", "cancelada", "annulé", "annullato", "interrupted",
        "stopped", "terminated", "preempted", "blocked", "rejected", "denied", "expired", "lost",
        "ko", "false", "partial", "partially", "parcial", "incomplete",
    ]

    /// `failed` or `running`, if the status of a job says so.
    package static func outcome(ofJob text: String) -> EventOutcome? {
        let words = text.prefix(32).lowercased().split { !$0.isLetter }.prefix(2)
        // `0 rejected` and `not cancelled` are no failures.
        let isQualified =
            text.hasPrefix("0 ") || text.contains(" 0 ") || ["no", "not"].contains(words.first)
        let isStopped =
            words == ["no"] || unreachable.contains(text.prefix(32).lowercased())
            || !isQualified && !isGood(text) && words.contains { stopped.contains(String($0)) }
        if isStopped || OutcomeDecision.reportsFailure(status: text) { return .failed }
        return isUnfinished(text) ? .running : nil
    }

    /// `Success`, or `OK: 12 rows`.
    package static func isGood(_ text: String) -> Bool {
        good.contains(firstWord(text)) || reachable.contains(text.prefix(32).lowercased())
    }

    /// Whether it is a word such as `down`, which may also be a direction or a mode.
    package static func isAboutReach(_ text: String) -> Bool {
        reachable.union(unreachable).contains(text.prefix(32).lowercased())
    }

    /// The outcome for an HTTP status; nil for other text, and for numbers such as 255 and 301,
    /// which are as likely to be error codes.
    package static func outcome(ofHTTP text: String) -> EventOutcome? {
        guard text.utf8.count == 3, let code = Int(text) else { return nil }
        if (400..<600).contains(code) { return .failed }
        return (200...206).contains(code) || code == 304 ? .ok : nil
    }

    package static func isUnfinished(_ text: String) -> Bool {
        unfinished.contains(firstWord(text))
    }

    package static func firstWord(_ text: String) -> String {
        text.prefix(32).drop { !$0.isLetter && !$0.isNumber }.prefix(while: \.isLetter).lowercased()
    }
}
