import Bytes
import JSON
import Ledger
package import PeerWire
import Records

// Invariants:
// - the text goes to the node that is read, and into no command or record
// - every record before `next` that has the text is erased, or is listed as one that stays

/// One page of the search for a text in the cluster's own records, and of their erasure.
package struct QuoteSearch: Sendable {
    fileprivate let text: TextCondition
    fileprivate let from: Sequence
    /// nil in a dry run.
    fileprivate let reason: String?
    package let access: EventAccess
    fileprivate let request: Identifier

    package var question: SliceRequest {
        var filter: EventFilter = EventFilter()
        filter.resources = .administration
        filter.search = text
        return SliceRequest(
            from: from, until: nil, form: .rows, byteLimit: GatewayLimits.pageBytes, filter: filter)
    }
}

/// What a page of a `QuoteSearch` found.
package struct QuotePage: Sendable {
    /// Something that has the text, and keeps it.
    fileprivate struct Holder: Sendable {
        let kind: String
        let name: String
        var application: String = ""
        var sequence: Sequence?
        /// Whether only the log's older rules keep it.
        var awaitsUpgrade: Bool = false
    }

    fileprivate var erasable: [QuotingRecord] = []
    fileprivate var notifications: [UInt64] = []
    fileprivate var remaining: [Holder] = []
    /// Where the next page begins; nil after the last.
    fileprivate var next: Sequence?
    /// Whether the log's rules allow erasing records.
    fileprivate let canErase: Bool

    /// Takes the rows that fit into one order. `live` are the subscriptions that have the text.
    fileprivate mutating func take(
        _ slice: Slice, _ text: TextCondition, live: [SubscriptionRow], applications: Set<String>
    ) {
        next = slice.head.next < slice.head.end ? slice.head.next : nil
        var byteCount: Int = 0
        for row in slice.rows.split(separator: 0x0A) {
            guard
                let record = QuotingRecord(Array(row), containing: text, applications: applications)
            else { continue }
            // The record of a live subscription stays as long as the subscription.
            let isLive: Bool = live.contains {
                $0.name == record.subject && RFC3339.text($0.createdAt) == record.recordedAt
            }
            if isLive { continue }
            guard record.isErasable, canErase else {
                remaining.append(
                    Holder(
                        kind: "record", name: record.action, sequence: record.sequence,
                        awaitsUpgrade: record.isErasable))
                continue
            }
            guard byteCount < RecordErasure.summaryBytes, erasable.count < RecordErasure.limit
            else { return next = record.sequence }
            byteCount += record.summary.utf8.count + record.subject.utf8.count
            erasable.append(record)
        }
    }

    /// Adds what the directory has of the text.
    fileprivate mutating func take(
        _ directory: Directory, _ text: TextCondition, live: [SubscriptionRow], showsUsers: Bool
    ) {
        func has(_ texts: [String]) -> Bool { texts.contains { text.isFound(in: Array($0.utf8)) } }
        for row in live {
            remaining.append(
                row.sink == nil
                    ? Holder(kind: "subscription", name: row.name, application: row.application)
                    : Holder(kind: "sink", name: row.name))
        }
        if has(Self.texts(of: directory.mail.rules)) {
            remaining.append(Holder(kind: "alert-rules", name: "rules"))
        }
        // Records of release 0.2.0 lack the names of roles.
        for role in directory.roles where has([role.slug, role.name]) {
            remaining.append(Holder(kind: "role", name: role.slug, application: role.application))
        }
        for user in showsUsers ? directory.users : [] {
            let name: String = "\(user.firstName) \(user.lastName)"
            guard has([user.email, name, user.phone, user.companyName]) else { continue }
            remaining.append(Holder(kind: "user", name: user.id.description))
        }
        let standing: Set<UInt64> = Set(directory.doubts.map(\.notification))
        // Once a setting is fixed, only the notification's sentence has the host.
        let settled: [UInt64] = directory.mail.notifications.filter {
            $0.state == .wrongSetting && !standing.contains($0.id)
                && text.isFound(in: Array($0.reason.utf8))
        }.map(\.id)
        let named: [UInt64] = directory.doubts.filter {
            text.isFound(in: Array($0.doubt.host.utf8))
        }.map(\.notification)
        let ids: [UInt64] = (settled + named).sorted()
        notifications = canErase ? Array(ids.prefix(RecordErasure.limit)) : []
        remaining += ids.dropFirst(notifications.count).map {
            Holder(kind: "notification", name: "\($0)")
        }
    }

    /// The source of the rules, and what is quoted in it without its escapes.
    private static func texts(of rules: MailRules) -> [String] {
        var texts: [String] = [rules.source, rules.senderName]
        for condition in rules.alerts.flatMap(\.conditions) {
            switch condition {
            case .contains(_, let sought), .equals(_, let sought): texts.append(sought.text)
            case .longerThan, .unstopped: break
            }
        }
        return texts
    }

    /// `erased`: how many records the leader erased; nil in a dry run.
    func json(erased: UInt64?, logIndex: LogIndex) -> [UInt8] {
        var output: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.member("dry_run", erased == nil, to: &output)
        object.member("can_erase", canErase, to: &output)
        object.name("records", to: &output)
        output += "[\(erasable.map(\.summary).joined(separator: ","))]".utf8
        object.member("erased", erased ?? 0, to: &output)
        object.member("notifications", UInt64(notifications.count), to: &output)
        object.name("remaining", to: &output)
        var array: JSONArrayWriter = JSONArrayWriter(to: &output)
        for holder in remaining {
            array.element(to: &output)
            var member: JSONObjectWriter = JSONObjectWriter(to: &output)
            member.member("kind", holder.kind, to: &output)
            member.member("name", holder.name, to: &output)
            if !holder.application.isEmpty {
                member.member("application", holder.application, to: &output)
            }
            if let sequence = holder.sequence {
                member.member("sequence", sequence.value, to: &output)
            }
            if holder.awaitsUpgrade { member.member("awaits_upgrade", true, to: &output) }
            member.close(to: &output)
        }
        array.close(to: &output)
        if logIndex > .zero { object.member("log_index", logIndex.value, to: &output) }
        if let next { object.member("next", next.value, to: &output) }
        object.close(to: &output)
        return output
    }
}

extension GatewayCore {
    /// Takes what `set` holds: the body was read. `request` is random: the repeat of a request
    /// finds other records, and so must not get the first one's result.
    mutating func admitQuoteSearch(
        _ route: Route, _ bytes: Span<UInt8>, _ credential: Credential, _ request: Identifier
    ) throws(Refusal) -> Admission {
        let access: EventAccess = try access(credential, to: .replay(.administration))
        let eraseReach: Reach? = credential.authority.reach("audit_events_fmp", "erase")
        guard access.reach.administration == .all, !knowsOwners || eraseReach == .all else {
            throw Refusal(
                .permissionDenied,
                "This needs audit_events_fmp/erase and administration/replay for all applications.")
        }
        beginFaults()
        let term: String = text(.searchTerm, of: route) ?? ""
        let reason: String? = text(.reason, of: route)
        let isDryRun: Bool = flag(.dryRun) ?? false
        let from: Int64 = number(.from, in: 0...Int64(Sequence.greatest.value), bytes) ?? 0
        try judgeFaults(inOrderOf: route)
        guard isDryRun || reason != nil else {
            throw Refusal.judging([ParameterFault("reason", .missing, "it is required")])
        }
        let search: QuoteSearch = QuoteSearch(
            text: TextCondition(term: term, in: [.scriptName, .notes]),
            from: Sequence(UInt64(from)), reason: isDryRun ? nil : reason, access: access,
            request: request)
        return .searchQuotes(search)
    }

    /// The response to the search, or the command that erases what it found. The last page always
    /// has a command, which also takes the text out of earlier commands and state tables.
    package func finish(_ search: QuoteSearch, with slice: Slice) -> Admission {
        let applications: Set<String> = Set((directory?.applications ?? []).map(\.slug))
        let live: [SubscriptionRow] = (directory?.subscriptions ?? []).filter { row in
            let texts: [String] =
                [row.term] + QuotingRecord.quotations(inFilters: row.filters, applications)
            return texts.contains { search.text.isFound(in: Array($0.utf8)) }
        }
        var page: QuotePage = QuotePage(canErase: logRules >= .v4)
        page.take(slice, search.text, live: live, applications: applications)
        if page.next == nil, let directory {
            let authority: Authority = search.access.credential.authority
            let showsUsers: Bool =
                authority.administersCluster && authority.permits("users", "index")
            page.take(directory, search.text, live: live, showsUsers: showsUsers)
        }
        guard let reason = search.reason, page.canErase, page.next == nil || !page.erasable.isEmpty
        else {
            let erased: UInt64? = search.reason == nil ? nil : 0
            return .answer(Self.json(page.json(erased: erased, logIndex: .zero)))
        }
        let order: RecordErasure = RecordErasure(
            targets: page.erasable.map {
                RecordErasure.Target(
                    sequence: $0.sequence, subject: $0.subject, summary: $0.summary)
            }, notifications: page.notifications, reason: reason)
        let credential: Credential = search.access.credential
        return .command(
            CommandAdmission(
                command: DirectoryCommand(
                    request: search.request, author: credential.id, change: .eraseRecords(order)),
                record: administration(
                    "audit_events_fmp/erase", "", Self.details(reason), credential),
                reveal: .quotes(page), surface: .native))
    }
}
