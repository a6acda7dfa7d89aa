import Bytes
import Delivery
import ExportFormat
import JSON
import Ledger
import Monitoring
import Queries
import Records
import Times

/// Reads a monitor's definition from a body. Members that are left out keep their value, or get their
/// default. `null`, `""` and 0 clear one.
enum MonitorRequest {
    /// A monitor's interval, grace period, duration or reminder. More is refused.
    static let longestSeconds: Int64 = 400 * 86_400
    /// The shortest time between two reminders. Less is refused.
    static let shortestReminderSeconds: UInt32 = 60
    /// Failures or misses in a row that a monitor may wait for. More are refused.
    static let longestStreak: Int64 = 1_000

    /// All but `name`.
    static let parameters: [RouteParameter] = [
        .optional(.application, .slug), .optional(.monitorQuery, .query),
        .optional(.failedQuery, .query), .optional(.per, .slug),
        .optional(.cron, .text(MonitorLimits.textBytes, isName: true)), .optional(.timeZone, .slug),
        .optional(.intervalSeconds, .integer), .optional(.observedSchedule, .flag),
        .optional(.graceSeconds, .integer), .optional(.maxDurationSeconds, .integer),
        .optional(.failures, .integer), .optional(.misses, .integer), .optional(.hung, .flag),
        .optional(.slower, .flag), .optional(.targets, .texts), .optional(.from, .email),
        .optional(.reminderSeconds, .integer), .optional(.includeNotes, .flag),
    ]

    /// The valid definition of a new monitor, or the one that replaces `old`.
    static func definition(
        replacing old: MonitorDefinition?, _ request: inout Request, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) throws(Refusal) -> MonitorDefinition {
        let caller = try request.reach(state)
        try request.readBody(bytes)
        var members = MonitorMembers(
            request.parameters, bytes, isUpdate: old != nil)
        let name: String = SubscriptionCreation.name(&members.reader)
        if let old, !name.isEmpty, name != old.name {
            members.reader.fault(.name, .notAllowed, "a monitor cannot be renamed")
        }
        var rule: MonitorRule = old?.rule ?? MonitorRule()
        if old == nil {
            rule.application = request.credential.application
            rule.reach = caller.coversAll ? .all : .own
            rule.grouping = .script
        }
        try readApplication(into: &rule, isUpdate: old != nil, caller, &members, state)
        readQueries(into: &rule, &members, state)
        validateApplications(of: rule, replacing: old?.rule, &members, state)
        readSchedule(into: &rule, &members, bytes, now: request.time.wall, state)
        readChecks(into: &rule, &members, bytes, state.logRules)
        var delivery: MonitorDelivery = old?.delivery ?? MonitorDelivery()
        readDelivery(into: &delivery, &members, bytes, state)
        try members.reader.validateInDeclaredOrder()
        return MonitorDefinition(name: old?.name ?? name, rule: rule, delivery: delivery)
    }

    // MARK: Which runs

    /// An update can only narrow the reach, so a monitor never sees more than its maker did.
    private static func readApplication(
        into rule: inout MonitorRule, isUpdate: Bool, _ caller: ObjectReach,
        _ members: inout MonitorMembers, _ state: GatewayState
    ) throws(Refusal) {
        if let slug = members.text(.application) {
            if isUpdate, rule.reach == .own, slug != rule.application {
                let detail: String =
                    "the monitor stays limited to \(rule.application); create another one"
                return members.reader.fault(.application, .notAllowed, detail)
            }
            if !slug.isEmpty { (rule.application, rule.reach) = (slug, .own) }
        }
        try caller.require(.monitor(rule))
        if rule.reach == .own, state.directory?.application(rule.application) == nil {
            members.reader.fault(.application, .unrecognized, "no such application")
        }
    }

    /// Stored queries are parsed again too, because another application reads their times differently.
    private static func readQueries(
        into rule: inout MonitorRule, _ members: inout MonitorMembers, _ state: GatewayState
    ) {
        let times: TimeReading = state.times(of: rule.application)
        rule.query = query(.monitorQuery, stored: rule.query, times, &members)
        rule.failedQuery = query(.failedQuery, stored: rule.failedQuery, times, &members)
    }

    /// A query that asks for an application beyond the monitor's would never match.
    private static func validateApplications(
        of rule: MonitorRule, replacing old: MonitorRule?, _ members: inout MonitorMembers,
        _ state: GatewayState
    ) {
        guard let owner = rule.owner else { return }
        let queries = [
            (ParameterName.monitorQuery, rule.query, old?.query),
            (.failedQuery, rule.failedQuery, old?.failedQuery),
        ]
        for (name, text, stored) in queries where text != stored || owner != old?.owner {
            // Any moment will do: a stored query has no relative times.
            let parsed = try? EventQuery(
                parsing: text, now: Timestamp(microseconds: 0), times: state.times(of: owner))
            guard parsed?.expression.asksForApplication(otherThan: Array(owner.utf8)) == true else {
                continue
            }
            members.reader.fault(
                name, .notAllowed,
                "it names another application, but the monitor sees only \(owner)")
        }
    }

    private static func query(
        _ name: ParameterName, stored: String, _ times: TimeReading,
        _ members: inout MonitorMembers
    ) -> String {
        let text: String = members.text(name) ?? stored
        guard !text.allSatisfy(\.isWhitespace) else { return "" }
        return RequestedQuery.storable(
            text, as: name, stored: stored, times, &members.reader.faults)
    }

    // MARK: When they are due

    private static func readSchedule(
        into rule: inout MonitorRule, _ members: inout MonitorMembers, _ bytes: Span<UInt8>,
        now: Timestamp, _ state: GatewayState
    ) {
        let faultCount: Int = members.reader.faults.count
        rule.schedule = schedule(replacing: rule.schedule, &members, bytes)
        let zone: String? =
            members.isCleared(.timeZone)
            ? "" : ApplicationParameters.timeZone(&members.reader, state)
        // A schedule with an error is not reported as missing too.
        let isKnown: Bool = members.reader.faults.count == faultCount
        if case .cron(let expression, let stored) = rule.schedule {
            rule.schedule = .cron(expression, zone: zone ?? stored)
            validateCron(expression, of: rule, now: now, &members.reader, state)
        } else if isKnown, zone?.isEmpty == false {
            members.reader.fault(.timeZone, .notAllowed, "only together with cron")
        }
        let grace: UInt32? = members.number(.graceSeconds, upTo: longestSeconds, bytes)
        let misses: UInt32? = members.number(.misses, upTo: longestStreak, bytes)
        guard rule.schedule == .none else {
            rule.graceSeconds = grace ?? rule.graceSeconds
            rule.misses = misses.map { UInt16(max($0, 1)) } ?? rule.misses
            return
        }
        (rule.graceSeconds, rule.misses) = (0, 1)
        let detail: String = "only together with cron, interval_seconds or observed_schedule"
        if isKnown, grace ?? 0 > 0 { members.reader.fault(.graceSeconds, .notAllowed, detail) }
        if isKnown, misses ?? 0 > 1 { members.reader.fault(.misses, .notAllowed, detail) }
    }

    /// A schedule that is given replaces one of any kind. A cron schedule keeps its stored zone.
    private static func schedule(
        replacing old: MonitorSchedule, _ members: inout MonitorMembers, _ bytes: Span<UInt8>
    ) -> MonitorSchedule {
        let cron: String? = members.text(.cron)
        let interval: UInt32? = members.number(.intervalSeconds, upTo: longestSeconds, bytes)
        let observes: Bool? = members.flag(.observedSchedule)
        var zone: String = ""
        if case .cron(_, let stored) = old { zone = stored }
        var given: [(name: ParameterName, schedule: MonitorSchedule)] = []
        if let cron, !cron.isEmpty { given.append((.cron, .cron(cron, zone: zone))) }
        if let interval, interval > 0 {
            given.append((.intervalSeconds, .interval(seconds: interval)))
        }
        if observes == true { given.append((.observedSchedule, .observed)) }
        if let first = given.first {
            for other in given.dropFirst() {
                let detail: String = "not together with \(first.name.text): one schedule at most"
                members.reader.fault(other.name, .notAllowed, detail)
            }
            return first.schedule
        }
        let isCleared: Bool =
            switch old {
            case .none: false
            case .cron: cron != nil
            case .interval: interval != nil
            case .observed: observes != nil
            }
        return isCleared ? MonitorSchedule.none : old
    }

    private static func validateCron(
        _ text: String, of rule: MonitorRule, now: Timestamp, _ reader: inout ParameterReader,
        _ state: GatewayState
    ) {
        let expression: CronExpression
        do throws(ScheduleError) {
            expression = try CronExpression(parsing: text)
        } catch {
            return reader.fault(.cron, .unrecognized, error.message)
        }
        let name: String = MonitorJSON.zoneName(of: rule, state)
        guard let zone = state.zones[name] else {
            return reader.fault(.timeZone, .unrecognized, "this gateway does not know \(name)")
        }
        if expression.firstDue(after: now, in: zone) == nil {
            reader.fault(.cron, .notAllowed, "it is never due")
        }
    }

    // MARK: What it looks for

    private static func readChecks(
        into rule: inout MonitorRule, _ members: inout MonitorMembers, _ bytes: Span<UInt8>,
        _ rules: LogRules
    ) {
        rule.maxDurationSeconds =
            members.number(.maxDurationSeconds, upTo: longestSeconds, bytes)
            ?? rule.maxDurationSeconds
        rule.failures =
            members.number(.failures, upTo: longestStreak, bytes).map { UInt16($0) }
            ?? rule.failures
        for (name, check) in MonitorRule.Checks.named {
            guard let isOn = members.flag(name) else { continue }
            rule.checks = isOn ? rule.checks.union(check) : rule.checks.subtracting(check)
        }
        readGrouping(into: &rule, &members, rules)
        guard members.reader.faults.isEmpty, rule.failures == 0, rule.schedule == .none,
            rule.maxDurationSeconds == 0, rule.checks.isEmpty
        else { return }
        members.reader.fault(
            .failures, .notAllowed,
            "the monitor would look for nothing: it needs failures, a schedule, "
                + "max_duration_seconds, hung or slower")
    }

    /// Reads the parameter `per`. Rules that compare with usual behaviour cannot have `all`, because
    /// baselines are learned per script.
    private static func readGrouping(
        into rule: inout MonitorRule, _ members: inout MonitorMembers, _ rules: LogRules
    ) {
        let comparesWithUsual: Bool = rule.schedule == .observed || !rule.checks.isEmpty
        let slug: String? = members.text(.per)
        guard let slug, !slug.isEmpty else {
            if slug == "" || comparesWithUsual && rule.grouping == .whole {
                (rule.grouping, rule.isWholeChosen) = (.script, false)
            }
            return
        }
        guard let grouping = MonitorRule.Grouping.all.first(where: { $0.slug == slug }) else {
            return members.reader.fault(.per, .unrecognized, "all, script or host")
        }
        rule.grouping = grouping
        rule.isWholeChosen = grouping == .whole && rules.storesChosenGrouping
        if comparesWithUsual, grouping == .whole {
            let detail: String =
                "script or host: observed_schedule, hung and slower go by each script's history"
            members.reader.fault(.per, .notAllowed, detail)
        }
    }

    // MARK: Who hears of it

    private static func readDelivery(
        into delivery: inout MonitorDelivery, _ members: inout MonitorMembers,
        _ bytes: Span<UInt8>, _ state: GatewayState
    ) {
        let stored = delivery.targets
        delivery.targets =
            members.isCleared(.targets)
            ? []
            : members.reader.texts(.targets, bytes, limit: MonitorLimits.targets)
                ?? delivery.targets
        validateTargets(delivery.targets, as: .targets, &members.reader)
        if let detail = state.targetSite.misspelling(
            among: delivery.targets, stored: stored, state.directory)
        {
            members.reader.fault(.targets, .notAllowed, detail)
        }
        delivery.sender = members.text(.from) ?? delivery.sender
        let mailsSomebody: Bool = delivery.targets.contains(where: isMailAddress)
        if !delivery.sender.isEmpty, !isMailAddress(address(ofSender: delivery.sender)) {
            members.reader.fault(.from, .unrecognized, "a mail address, or NAME <ADDRESS>")
        } else if mailsSomebody, delivery.sender.isEmpty, !members.hasFault(.from),
            !MailAddress.isSender(state.mailSender)
        {
            let detail: String =
                "mail needs a sender, and neither the mail settings nor the alert rules name one"
            members.reader.fault(.from, .missing, detail)
        }
        delivery.reminderSeconds =
            members.number(.reminderSeconds, upTo: longestSeconds, bytes)
            ?? delivery.reminderSeconds
        if (1..<shortestReminderSeconds).contains(delivery.reminderSeconds) {
            let detail: String = "at least \(shortestReminderSeconds), or 0 for no reminders"
            members.reader.fault(.reminderSeconds, .notAllowed, detail)
        }
        delivery.includesNotes = members.flag(.includeNotes) ?? delivery.includesNotes
    }

    /// Chat targets of one name share a file, whose URL takes only one format.
    static func validateTargets(
        _ targets: [String], as name: ParameterName, _ reader: inout ParameterReader
    ) {
        var receivers: Set<String> = []
        for target in targets {
            let chat: ChatTarget? = ChatTarget(target)
            if chat == nil, !isMailAddress(target) {
                // It may be a webhook's URL, which is a secret.
                let shown: String = target.contains("/") ? "a URL" : "\"\(target)\""
                let detail: String =
                    "a mail address or KIND:NAME, not \(shown); KIND is one of \(ChatTarget.kindList), "
                    + "and NAME is from `daybook target create`: lower-case letters, digits and hyphens"
                reader.fault(name, .unrecognized, detail)
            } else if !receivers.insert(chat?.name ?? target.lowercased()).inserted {
                reader.fault(name, .conflict, "\(chat?.name ?? target) is named twice")
            }
        }
    }

    private static func address(ofSender sender: String) -> String {
        guard sender.last == ">", let start = sender.lastIndex(of: "<") else { return sender }
        return String(sender[start...].dropFirst().dropLast())
    }

    private static func isMailAddress(_ text: String) -> Bool {
        MailRules.isAddress(text) && MailAddress.isValid(text)
    }
}
