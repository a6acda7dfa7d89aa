import JSON

/// The gateway's result for one posted event.
package enum LineAnswer: Equatable, Sendable {
    case recorded(sequence: UInt64, isRevision: Bool = false)
    /// The event was already recorded, at this sequence.
    case duplicate(sequence: UInt64)
    /// The event's unique_id was erased, and accepts no more revisions.
    case erased
    case refused(ServiceRefusal)
    /// The event could not be read from the file, and was not sent.
    case unreadable(String)
    /// The event was not recorded, or its fate is unknown. It must be sent again.
    case transient(ServiceRefusal)
    /// The token is invalid, so all further events would be refused too.
    case fatal(ServiceRefusal)

    /// Parses one line of a bulk response; nil if it is malformed.
    init?(_ line: [UInt8]) {
        guard let answer = try? JSONAnswer(parsing: line), case let root = answer.document.root,
            let code = answer.member("code", root).flatMap({ Int(answer.raw($0)) })
        else { return nil }
        // This error means that the event was recorded, and only its alert mail is delayed.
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
