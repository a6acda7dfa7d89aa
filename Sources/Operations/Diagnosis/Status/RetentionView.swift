package import Records

/// The retention in force, which is the leader's, and its progress.
package struct RetentionView: StatusObject {
    /// Both members are nil if events are kept.
    package struct Rule: StatusObject {
        package var policy: String?
        package var everySeconds: UInt64?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("policy", &policy)
            coder.member("every_seconds", &everySeconds)
        }
    }

    package struct Schedule: StatusObject {
        package var rule: Rule = .init()
        package var nextRunAt: Timestamp?
        package var timeBound: Timestamp?
        package var isHeldBack: Bool = false
        /// `setting` or `flags`.
        package var source: String?
        package var setAt: Timestamp?
        /// `restore` or `upgrade`.
        package var suspendedBy: String?

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            rule.code(&coder)
            coder.member("next_run_at", &nextRunAt)
            coder.member("time_bound", &timeBound)
            coder.member("held_back", &isHeldBack)
            coder.member("source", &source)
            coder.member("set_at", &setAt)
            coder.member("suspended_by", &suspendedBy)
        }
    }

    package struct Event: StatusObject {
        package var sequence: UInt64 = 0
        package var recordedAt: Timestamp = .init(microseconds: 0)

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("sequence", &sequence)
            coder.member("recorded_at", &recordedAt)
        }
    }

    /// The days after which the policy applies to the events of the reader's application.
    package struct OwnPeriod: StatusObject {
        package var application: String = ""
        package var days: UInt64 = 0

        package init() {}

        package mutating func code(_ coder: inout some StatusCoder) {
            coder.member("application", &application)
            coder.member("days", &days)
        }
    }

    package var schedule: Schedule = .init()
    package var periodCount: UInt64 = 0
    /// Set if applications have periods of their own, and the reader may not list them.
    package var ownPeriod: OwnPeriod?
    package var segmentsToRecord: UInt64 = 0
    package var oldestPendingErasure: UInt64?
    /// nil while it is not known; `.some(nil)` if there are no events.
    package var oldestEvent: Event??

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        schedule.code(&coder)
        coder.member("period_count", &periodCount)
        coder.optional("own_period", &ownPeriod)
        coder.member("segments_to_record", &segmentsToRecord)
        coder.optional("oldest_pending_erasure", &oldestPendingErasure)
        coder.optional("oldest_event", &oldestEvent)
    }
}

/// The retention that one node applies when it leads.
package struct NodeRetentionView: StatusObject {
    package var rule: RetentionView.Rule = .init()
    package var source: String?
    package var ignoredFlags: RetentionView.Rule?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        rule.code(&coder)
        coder.member("source", &source)
        coder.optional("ignored_flags", &ignoredFlags)
    }
}

/// The response of `GET /v1/retention`.
package struct RetentionSettingView: StatusObject {
    package var schedule: RetentionView.Schedule = .init()
    package var periods: [String] = []

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        schedule.code(&coder)
        coder.member("periods", &periods)
    }
}
