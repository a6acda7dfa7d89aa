import JSON

/// What the service says of one event.
enum LineAnswer: Equatable, Sendable {
    case recorded(sequence: UInt64, isRevision: Bool = false)
    /// It was there already; the sequence is that of its record.
    case duplicate(sequence: UInt64)
    /// Its unique_id was erased, and takes nothing any more.
    case erased
    case refused(ServiceRefusal)
    /// It could not be read of the file, and was not sent.
    case unreadable(String)
    /// Nothing was recorded, or nobody knows: to be sent again.
    case transient(ServiceRefusal)
    /// No event of this client will be taken any more.
    case fatal(ServiceRefusal)

    /// Reads one line of a bulk answer; nil when it is none.
    init?(_ line: [UInt8]) {
        guard let answer = try? JSONAnswer(parsing: line), case let root = answer.document.root,
            let code = answer.member("code", root).flatMap({ Int(answer.raw($0)) })
        else { return nil }
        // Only the mail about the event is late.
        let isMailLate = code == 500 && answer.text("status", root) == "mandrill-email-failed"
        if code == 200 || isMailLate {
            guard let data = answer.member("data", root) else { return nil }
            if answer.isTrue("erased", data) {
                self = .erased
                return
            }
            guard let sequence = answer.member("sequence", data).flatMap({ UInt64(answer.raw($0)) })
            else { return nil }
            self =
                answer.isTrue("duplicate", data)
                ? .duplicate(sequence: sequence)
                : .recorded(
                    sequence: sequence, isRevision: (UInt64(answer.text("revision", data)) ?? 1) > 1
                )
            return
        }
        let refusal = ServiceRefusal(code: code, answer)
        if refusal.isTransient {
            self = .transient(refusal)
        } else if refusal.slug == "invalid-token" {
            self = .fatal(refusal)
        } else {
            self = .refused(refusal)
        }
    }
}
