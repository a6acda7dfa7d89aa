import Ledger
import Monitoring
import PeerWire
import Records
import Times

/// One item of a notice in words. Clients wrote the names and notes in it: every encoder escapes them.
struct IncidentText: Sendable {
    /// Bytes of a name in a message about an incident. A longer one is cut.
    private static let nameBytes: Int = 70

    let item: IncidentNotice.Item
    let cause: RunRecord?
    let closing: RunRecord?
    /// The message's other items about the same job, which share this entry.
    private var others: [IncidentText] = []
    private let context: NoticeContext

    init(_ item: IncidentNotice.Item, _ context: NoticeContext) {
        self.item = item
        self.context = context
        cause = item.incident.cause.run.flatMap { context.runs[$0] }
        closing = item.incident.closure?.run.flatMap { context.runs[$0] }
    }

    var incident: Incident { item.incident }
    private var problem: ScriptProblem { incident.key.problem }

    /// The run whose names the message has.
    var namedRun: RunRecord? { cause ?? closing }

    /// Why the run that opened the incident is missing: `removed` or `unread`.
    var absence: String? {
        guard incident.cause.run != nil, cause == nil else { return nil }
        return context.isComplete ? "removed" : "unread"
    }

    private var hasExpired: Bool {
        cause == nil && context.isComplete
            && incident.cause.run.map { $0 < context.expiredBefore } ?? false
    }

    /// Whether `slower` is about the script's recent runs, and not about one that took too long.
    private var isTrend: Bool { problem == .slower && incident.cause.recentMicroseconds > 0 }

    /// nil if the problem is not that of one host.
    var host: String? {
        guard let run = namedRun, !run.hostName.isEmpty else { return nil }
        let isOfRun: Bool = cause != nil && problem != .overdue && !isTrend
        return isOfHost || isOfRun ? Self.name(run.hostName) : nil
    }

    private var isOfHost: Bool {
        namedRun.map { incident.key.subject == $0.key.mark(host: $0.hostName) } ?? false
    }
    private var endsWatch: Bool { incident.cause.endsWatch(problem) }

    private var onHost: String { host.map { " on \($0)" } ?? "" }

    var tone: ChatEntry.Tone {
        guard let closure = incident.closure else {
            return item.news == .test ? .neutral : .problem
        }
        if endedWithFailure { return .problem }
        return closure.ending == .recovered && !endsWatch ? .recovery : .neutral
    }

    func chatEntry(links: [ChatEntry.Link?]) -> ChatEntry {
        var entry = ChatEntry(title: title, fields: fields, links: links)
        (entry.tone, entry.host) = (tone, host ?? "")
        return entry
    }

    /// One entry for each job: its newest open problem, or else its last end.
    static func entries(of items: [IncidentText]) -> [IncidentText] {
        var entries: [IncidentText] = []
        for var item in items {
            guard let place = entries.firstIndex(where: item.repeats) else {
                entries.append(item)
                continue
            }
            if item.rank > entries[place].rank {
                swap(&item.others, &entries[place].others)
                swap(&item, &entries[place])
            }
            entries[place].others.append(item)
        }
        return entries
    }

    /// The end of a failure ranks above that of the miss or the hang that the failed run ended.
    private var rank: (Int, Timestamp, Int) {
        (
            incident.closure == nil ? 1 : 0, incident.closure?.time ?? incident.openedAt,
            problem == .failing ? 1 : 0
        )
    }

    /// The incidents of this entry.
    var incidents: [Incident] { [incident] + others.map(\.incident) }

    // MARK: Title

    var title: String {
        guard !incident.monitorName.isEmpty else { return "Test message from Daybook" }
        guard item.news != .test else { return "Test of the monitor \(incident.monitorName)" }
        guard item.news != .noRoom else {
            return "The monitor \(incident.monitorName) cannot report all problems"
        }
        guard let closure = incident.closure else {
            return (item.news == .reminder ? "Reminder: " : "") + headline
        }
        switch closure.ending {
        case _ where endsWatch: return "No longer watched: \(name)\(onHost)"
        case _ where endedWithFailure: return "Ended with a failed run: \(headline)"
        case .withdrawn where closing?.run.isOpen == true: return "Started again: \(name)\(onHost)"
        case .withdrawn where closure.run != nil: return "Ended: \(headline)"
        case .recovered where otherApplication != nil:
            return "Ended by a good run of the application \(otherApplication ?? ""): \(headline)"
        case .recovered where otherHost != nil:
            return "Ended by a good run on \(otherHost ?? ""): \(headline)"
        case .recovered where item.news == .passed: return "\(headline), and has recovered"
        case .recovered: return "Recovered: \(recoveredName)"
        case .dismissed where context.endedWatches.contains(incident.id):
            return "Dismissed, and no longer watched: \(headline)"
        case .dismissed: return "Dismissed: \(headline)"
        case .withdrawn: return "Withdrawn: \(headline)"
        case .monitorChanged: return "Monitor changed: \(headline)"
        }
    }

    /// The verb phrase for a summary of several jobs with the same change.
    var predicate: String {
        switch (incident.closure?.ending, problem) {
        case _ where endsWatch: "are no longer watched"
        case (nil, .failing): "failed"
        case (nil, .overdue): "did not run"
        case (nil, .hung): "hang"
        case (nil, .slower): isTrend ? "are slower" : "took too long"
        case _ where endedWithFailure: "ran again and failed"
        case (.recovered, _) where otherApplication != nil:
            "had an incident that another application's run ended"
        case (.recovered, _) where otherHost != nil: "ran well on another host"
        case (.recovered, _): item.news == .passed ? "had a problem and recovered" : "recovered"
        case (.dismissed, _): "were dismissed"
        default: "had an incident that ended without a recovery"
        }
    }

    private func repeats(_ other: IncidentText) -> Bool {
        namedRun != nil && namedRun?.key == other.namedRun?.key && host == other.host
    }

    private var name: String { scriptName ?? "Monitor \(incident.monitorName): a script" }

    private var headline: String {
        let verb: String =
            switch problem {
            case .failing: "failed"
            case .overdue: "did not run"
            case .hung: incident.closure == nil ? "hangs" : "hung"
            case .slower where isTrend: incident.closure == nil ? "is slower" : "was slower"
            case .slower: "took too long"
            }
        return "\(name) \(verb)\(onHost)" + (unmetQuery.map { " (\($0))" } ?? "")
    }

    /// The monitor's query, which alone says what is missing if there never was a run.
    private var unmetQuery: String? {
        guard problem == .overdue, incident.cause.run == nil, namedRun == nil,
            let row = context.monitors[incident.key.monitor], row.changedAt <= incident.openedAt
        else { return nil }
        let words = row.definition.rule.query.split(whereSeparator: \.isWhitespace)
        return words.isEmpty ? nil : Self.cut(words.joined(separator: " "), to: Self.nameBytes)
    }

    private var scriptName: String? {
        namedRun.flatMap { $0.key.scriptName.isEmpty ? nil : Self.name($0.key.scriptName) }
    }

    /// The run that ends an incident can be of another script than the one that opened it.
    private var recoveredName: String {
        guard let scriptName, closing == nil || closing?.key == namedRun?.key else {
            return "monitor \(incident.monitorName)"
        }
        return scriptName + onHost
    }

    /// The host of the run that ended the incident, if the problem was on another one.
    private var otherHost: String? {
        guard let closing, host != nil, closing.key == namedRun?.key,
            closing.hostName != namedRun?.hostName
        else { return nil }
        return Self.name(closing.hostName)
    }

    /// The application of the run that ended the incident, if the problem was another one's.
    private var otherApplication: String? {
        guard let closing, closing.key.application != namedRun?.key.application,
            !closing.key.application.isEmpty
        else { return nil }
        return Self.name(closing.key.application)
    }

    private var isOneJob: Bool {
        context.monitors[incident.key.monitor]?.definition.rule.grouping == .whole
    }

    private var endedWithFailure: Bool { problem != .failing && closing?.run.isFailed == true }

    // MARK: Fields

    /// At most nine.
    var fields: [ChatEntry.Field] {
        let monitor: String = incident.monitorName
        let learned = cause.flatMap {
            context.learnedSchedule(of: $0, isOfHost: isOfHost, at: incident.openedAt)
        }
        let isLoose = learned?.expectation == .loose && learned?.nextDue == incident.cause.dueAt
        let sources = incidents.map { "\($0.monitorName), incident \($0.id)" }
        let all: [(name: String, value: String?)] =
            item.news.isOfMonitor
            ? [("What", whatOfMonitor), ("Monitor", monitor.isEmpty ? nil : monitor)]
            : [
                ("Ended", ended), (ended == nil ? "What" : "Before", details), ("Failure", failure),
                since(isLoose: isLoose), ("Last run", lastRun), ("Schedule", schedule(learned)),
                ("Where", location), ("Usual", usual), ("Notes", notes),
                ("Monitor", sources.joined(separator: "; ")), ("Remark", remark),
            ]
        return all.compactMap { (field: (name: String, value: String?)) -> ChatEntry.Field? in
            field.value.map { ChatEntry.Field(name: field.name, value: $0) }
        }
    }

    private var whatOfMonitor: String {
        item.news == .test
            ? "Somebody asked for this test message."
            : "Too many incidents are open, so further problems send no message until some "
                + "end. `daybook scripts` shows them. Dismiss old problems, or tell an administrator."
    }

    /// A warning if the event that is missing may have been posted and refused; otherwise empty.
    private var fullDisks: String {
        let isMissing = item.news == .opened && (problem == .overdue || problem == .hung)
        return context.areDisksFull && isMissing && !endsWatch
            ? " Daybook's own disks are full, and it refuses events." : ""
    }

    /// A warning if an unreadable event could change what the message says; otherwise empty.
    private var damage: String {
        context.hasDamage && incident.closure?.ending != .recovered
            ? " Some of Daybook's stored events are damaged, so it may have overlooked a run of this job."
            : ""
    }

    /// A warning if the event that is missing was due during an outage; otherwise empty.
    private var outage: String {
        let facts = incident.cause
        guard let start = problem == .hung ? cause?.run.startedAt : facts.dueAt else { return "" }
        let end =
            problem == .hung
            ? start.advanced(byMicroseconds: Int(clamping: facts.limitMicroseconds))
            : incident.openedAt
        guard let period = context.unjudged?.outage(from: start, through: end),
            // An outage that has yet to end was the jump of a wrong clock.
            !period.until.isFarAhead(of: incident.openedAt),
            let from = time(period.from), let until = time(period.until)
        else { return "" }
        return
            " Daybook was not listening for some or all of the time from \(from) to \(until), so "
            + (problem == .hung ? "the run may have ended." : "the job may have run.")
    }

    /// The facts that the title lacks.
    private var details: String? {
        let isPlain = incident.cause.count <= 1 && [.failing, .overdue].contains(problem)
        let isInTitle = isPlain && title.contains(headline)
        var told = Set([problem])
        let further = others.filter {
            ($0.incident.closure == nil || $0.item.news == .passed)
                && told.insert($0.problem).inserted
        }
        let sentences =
            ((isInTitle ? [] : [self]) + further).map { " " + $0.what }.joined() + fullDisks
            + outage + damage
        return sentences.isEmpty ? nil : String(sentences.dropFirst())
    }

    private var what: String {
        let facts: IncidentCause = incident.cause
        // The count is that of the moment when the incident opened.
        let runs: String =
            facts.count <= 1
            ? "A run" : "\(item.news == .opened ? "" : "At least ")\(facts.count) runs in a row"
        let limit: String = DurationText.text(microseconds: facts.limitMicroseconds)
        switch problem {
        case .failing: return "\(runs) failed."
        case .overdue where endsWatch:
            return
                "Its runs no longer show a schedule, or were erased or have expired. Missed runs "
                + "are not reported until it has a schedule again."
        case .overdue: return "\(runs) did not start on time."
        case .hung where facts.limitMicroseconds > 0: return "A run had not stopped after \(limit)."
        case .hung: return "A run had not stopped after much longer than usual."
        case .slower where isTrend:
            return "Recent runs took \(DurationText.text(microseconds: facts.recentMicroseconds))"
                + " (median)."
        case .slower:
            let duration: UInt64 = cause?.run.duration ?? 0
            let taken: String =
                cause?.run.hasStopped == true
                ? DurationText.text(microseconds: duration) : "too long"
            return "A run took \(taken)."
                + (facts.limitMicroseconds > 0 ? " The limit is \(limit)." : "")
        }
    }

    /// `isLoose`: the due time includes a tolerance, so it is not that of the first missed run.
    private func since(isLoose: Bool) -> (name: String, value: String?) {
        let start: Timestamp? =
            problem == .overdue
            ? (isLoose ? nil : incident.cause.dueAt) : isTrend ? nil : cause?.run.startedAt
        guard let known = start.flatMap(time) else { return ("Noticed", time(incident.openedAt)) }
        return (problem == .overdue ? "Due since" : "Since", known)
    }

    private var lastRun: String? {
        guard problem == .overdue else { return nil }
        guard incident.cause.run != nil else { return endsWatch ? nil : "none is known" }
        return cause.flatMap { time($0.run.startedAt) }
    }

    /// nil if the monitor's rule has changed since the incident opened.
    private func schedule(_ learned: ScriptAssessment.Schedule?) -> String? {
        guard incident.closure == nil, let row = context.monitors[incident.key.monitor],
            row.changedAt <= incident.openedAt
        else { return nil }
        switch row.definition.rule.schedule {
        case .none: return nil
        case .cron(let expression, let zone):
            return "cron \(expression)" + (zone.isEmpty ? "" : " (\(zone))")
        case .interval(let seconds):
            return "every \(DurationText.text(microseconds: UInt64(seconds) * 1_000_000))"
        case .observed:
            return learned.map { $0.summary + ($0.observed?.followsUTC == true ? " (UTC)" : "") }
        }
    }

    private var ended: String? {
        guard let closure = incident.closure, !endsWatch else { return nil }
        let reason: String =
            switch (closure.ending, problem) {
            case _ where endedWithFailure: "A run has ended it, but failed."
            case (.withdrawn, _) where closing?.run.isOpen == true:
                "A run has started. This job does not report its results."
            case (.withdrawn, _) where closure.run != nil:
                closing?.hostName == namedRun?.hostName
                    ? "A run has ended it, but the job has another problem."
                    : "A run on another host has ended it. No recovery was seen on this one."
            case (.recovered, .failing): "A run has finished without a failure."
            case (.recovered, .overdue): "A run has ended well."
            case (.recovered, .hung): "The run, or a later one, has ended well."
            case (.recovered, .slower): "The script is quicker again."
            case (.dismissed, _) where context.endedWatches.contains(incident.id):
                "Somebody ended the watch. No missed run is reported until the job runs again."
            case (.dismissed, _): "Somebody dismissed it. The script may still have the problem."
            case (.withdrawn, _) where hasExpired:
                "Its runs have expired. No recovery was seen, so the job may still have the problem."
            case (.withdrawn, _):
                "Its runs were removed, or no longer show the problem. No recovery was seen."
            case (.monitorChanged, _): "The monitor was changed or deleted. No recovery was seen."
            }
        return (time(closure.time).map { "\($0). " } ?? "") + reason
    }

    private var location: String? {
        guard let run = namedRun else { return nil }
        let parts: [(label: String, name: String)] = [
            ("host", host ?? ""), ("file", Self.name(run.key.fileName)),
            ("application", Self.name(run.key.application)),
        ]
        let named: [String] = parts.filter { !$0.name.isEmpty }.map { "\($0.label) \($0.name)" }
        return named.isEmpty ? nil : named.joined(separator: ", ")
    }

    private var usual: String? {
        let microseconds: UInt64 = incident.cause.usualMicroseconds
        guard microseconds > 0 else { return nil }
        return "a run takes \(DurationText.text(microseconds: microseconds))"
    }

    /// The run whose notes may be shown. The last run before a miss says nothing about the miss.
    var notedRun: RunRecord? { item.includesNotes && problem != .overdue ? cause : nil }

    private var failure: String? {
        let run: RunRecord? = problem == .failing ? cause : closing
        return item.includesNotes ? run?.failureMessage : run?.failureReason
    }

    private var notes: String? {
        guard let excerpt = notedRun?.notesExcerpt, !excerpt.isEmpty, excerpt != "[]" else {
            return nil
        }
        return excerpt
    }

    private var remark: String? {
        var sentences: [String] = []
        // A compaction removes the open revision of a run that has stopped, which is no loss.
        if absence != nil, closing == nil || problem != .hung {
            let fate = hasExpired ? "has expired" : "was erased, compacted or has expired"
            sentences.append(
                context.isComplete
                    ? "The run \(fate), so its details are unknown."
                    : "The run could not be read in time, so its details are missing here.")
        }
        if problem == .overdue, isOfHost, incident.closure == nil,
            let host = cause.flatMap(context.newHost)
        {
            sentences.append(
                "The script now runs on \(Self.name(host)). If all jobs have moved, run `daybook scripts retire --host` with the old host's name."
            )
        }
        if isOneJob, incident.closure?.run != nil {
            sentences.append(
                "This monitor treats its runs as one job, whatever their script and host.")
        }
        if incident.closure == nil, context.closedIncidents.contains(incident.id) {
            sentences.append("The incident has ended in the meantime.")
        }
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    // MARK: Values

    /// In the zone of the monitor's cron expression, or else of the run's or the monitor's application. nil
    /// for a time that nobody could read.
    private func time(_ moment: Timestamp) -> String? {
        guard CivilTime.writable.contains(moment) else { return nil }
        let application: String? =
            namedRun.map { String(decoding: $0.key.application, as: UTF8.self) }
            ?? context.monitors[incident.key.monitor]?.definition.rule.application
        var zone: NoticeContext.Zone = context.zone(
            of: application ?? "", monitor: incident.key.monitor)
        let offset: Int = zone.rules.secondsAhead(at: moment)
        if !CivilTime.writable.contains(moment.advanced(byMicroseconds: offset * 1_000_000)) {
            zone = .utc
        }
        let text: String = RFC3339.text(moment, secondsAhead: zone.rules.secondsAhead(at: moment))
        return "\(text) (\(zone.name))"
    }

    private static func name(_ bytes: [UInt8]) -> String {
        cut(String(decoding: bytes, as: UTF8.self), to: nameBytes)
    }

    private static func cut(_ text: String, to limit: Int) -> String {
        text.utf8.count <= limit ? text : text.cut(toBytes: limit - "…".utf8.count) + "…"
    }
}
