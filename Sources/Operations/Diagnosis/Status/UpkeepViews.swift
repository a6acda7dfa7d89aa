package import Records

/// The log's rules, and the obstacles to newer ones.
package struct UpgradeView: StatusObject {
    package var rules: UInt64 = 0
    package var since: UInt64 = 0
    package var newestRules: UInt64 = 0
    package var waitsFor: [String] = []

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("rules", &rules)
        coder.member("since", &since)
        coder.member("newest_rules", &newestRules)
        coder.member("waits_for", &waitsFor)
    }
}

/// The use of a counted limit.
package struct LimitView: StatusObject {
    package var name: String = ""
    package var used: UInt64?
    package var limit: UInt64 = 0
    package var remedy: String = ""

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("name", &name)
        coder.member("used", &used)
        coder.member("limit", &limit)
        coder.member("remedy", &remedy)
    }
}

/// A certificate that the gateway presents or was shown.
package struct CertificateView: StatusObject {
    package var holder: String = ""
    package var file: String = ""
    package var expiresAt: Timestamp = .init(microseconds: 0)
    package var daysLeft: Int64 = 0
    package var externalIssuer: String?
    package var isRenewalOverdue: Bool?
    /// Whether its host renews it unasked.
    package var renewsItself: Bool?
    package var renewalError: String?
    /// Set for the authority that the clients of self-certifying hosts trust.
    package var isWebAuthority: Bool?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("holder", &holder)
        coder.member("file", &file, unless: "")
        coder.member("expires_at", &expiresAt)
        coder.member("days_left", &daysLeft)
        coder.optional("external_issuer", &externalIssuer)
        coder.optional("renewal_overdue", &isRenewalOverdue)
        coder.optional("renews_itself", &renewsItself)
        coder.optional("renewal_error", &renewalError)
        coder.optional("web_authority", &isWebAuthority)
    }
}

/// A setting that a host's events contradict.
package struct DoubtedSettingView: StatusObject {
    package var application: String = ""
    package var host: String = ""
    package var setting: String = ""
    package var since: Timestamp = .init(microseconds: 0)
    package var message: String = ""
    package var command: String = ""

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("application", &application)
        coder.member("host_name", &host)
        coder.member("setting", &setting)
        coder.member("since", &since)
        coder.member("message", &message)
        coder.member("command", &command)
    }
}

/// The reason why reports are slow.
package struct SlowReportsView: StatusObject {
    package var message: String = ""
    package var percent: UInt64 = 0
    /// Set if the work will not finish unless somebody acts.
    package var waitsFor: String?

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("message", &message)
        coder.member("percent", &percent)
        coder.optional("waits_for", &waitsFor)
    }
}
