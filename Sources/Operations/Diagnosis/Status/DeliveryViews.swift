package import Records

/// Mail and chat messages of the whole cluster.
package struct MailView: StatusObject {
    package var owed: UInt64 = 0
    package var oldestOwedAt: Timestamp?
    /// Set if a mute holds the oldest message; `.some(nil)` if mutes hold all.
    package var oldestUnmutedAt: Timestamp??
    package var unreadNotifications: UInt64 = 0
    package var alerts: UInt64 = 0
    package var welcomes: Bool = false
    package var needsMailServer: Bool?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("owed", &owed)
        coder.member("oldest_owed_at", &oldestOwedAt)
        coder.optional("oldest_unmuted_at", &oldestUnmutedAt)
        coder.member("unread_notifications", &unreadNotifications)
        coder.member("alerts", &alerts)
        coder.member("welcome", &welcomes)
        coder.optional("needs_mail_server", &needsMailServer)
    }
}

/// A sink, in the cluster's status and in the responses of `/v1/sinks`.
package struct SinkView: StatusObject {
    package struct Settings: StatusObject {
        package var kind: String = ""
        package var address: String = ""
        package var filters: [String] = []
        package var term: String = ""
        package var query: String = ""
        package var batches: Bool = false
        package var omitsNotes: Bool = false
        package var includesAdministration: Bool = false
        package var hasNewlineFraming: Bool = false
        package var includesRemovals: Bool = false

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("kind", &kind)
            coder.member("address", &address)
            coder.member("filters", &filters)
            coder.member("search.term", &term, unless: "")
            coder.member("q", &query, unless: "")
            coder.member("batch", &batches)
            coder.member("without_notes", &omitsNotes)
            coder.member("administration", &includesAdministration)
            coder.member("newline_framing", &hasNewlineFraming)
            coder.member("removals", &includesRemovals, unless: false)
        }
    }

    package var name: String = ""
    package var settings: Settings = .init()
    package var madeBy: String = ""
    package var createdAt: Timestamp = .init(microseconds: 0)
    package var nextSequence: UInt64 = 0
    package var behind: UInt64 = 0
    package var state: String = ""
    package var reason: String = ""
    package var skipped: UInt64 = 0
    package var resending: UInt64 = 0
    package var lastSuccessAt: Timestamp?
    package var lastError: String?
    package var lastErrorAt: Timestamp?
    /// Only in the list of sinks.
    package var unread: UnreadView = .init()
    /// Advice in the response to its creation.
    package var hint: String?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("name", &name)
        settings.code(&coder)
        coder.member("made_by", &madeBy)
        coder.member("created_at", &createdAt)
        coder.member("next_sequence", &nextSequence)
        coder.member("behind", &behind)
        coder.member("state", &state)
        coder.member("reason", &reason, unless: "")
        coder.member("skipped", &skipped)
        coder.member("resending", &resending)
        coder.optional("last_success_at", &lastSuccessAt)
        coder.optional("last_error", &lastError)
        coder.optional("last_error_at", &lastErrorAt)
        unread.code(&coder)
        coder.optional("hint", &hint)
    }
}

/// One of the gateway's witnesses.
package struct WitnessView: StatusObject {
    package var name: String = ""
    package var signedEvents: UInt64 = 0
    package var failures: UInt64 = 0
    package var conflictEvents: UInt64?
    package var error: String?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("name", &name)
        coder.member("signed_events", &signedEvents)
        coder.member("failures", &failures)
        coder.optional("conflict_events", &conflictEvents)
        coder.optional("error", &error)
    }
}
