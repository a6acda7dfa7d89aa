import JSON
import Ledger
package import PeerWire
import Records

// Invariants:
// - the text goes to the node that is read, and into no command or record
// - every record before `next` that has the text is erased, or is listed as one that stays

/// One page of the search for a text in the cluster's own records, and of their erasure.
package struct QuoteSearch: BufferedReader {
    private let text: QuotedText
    private let from: Sequence
    /// nil in a dry run.
    private let reason: String?
    package let access: EventAccess
    /// Always random: a repeated request finds other records, so it must not get the first result.
    private let commandID: Identifier

    /// Authorizes the request, whose body was read, and then validates its parameters.
    init(_ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState) throws(Refusal) {
        access = try EventAccess(request.credential, to: .replay(.administration), state)
        let eraseReach: Reach? = request.credential.authority.reach("audit_events_fmp", "erase")
        guard access.reach.administration == .all, eraseReach == .all else {
            throw Refusal(
                .permissionDenied,
                "This needs audit_events_fmp/erase and administration/replay for all applications.")
        }
        let term: String = request.parameters.text(.searchTerm) ?? ""
        let query: String = request.parameters.text(.query) ?? ""
        Self.requireOneText(hasQuery: !query.isEmpty, &request.parameters)
        let reason: String? = request.parameters.text(.reason)
        let isDryRun: Bool = request.parameters.flag(.dryRun) ?? false
        let from: Int64 =
            request.parameters.number(.from, in: 0...Int64(Sequence.greatest.value), bytes) ?? 0
        try request.parameters.validateInDeclaredOrder()
        guard isDryRun || reason != nil else {
            throw Refusal.judging([ParameterFault("reason", .missing, "it is required")])
        }
        text =
            query.isEmpty
            ? QuotedText(term: try ErasureQuery.condition(forTerm: term))
            : try Self.text(of: query, request, state)
        guard !TextCondition.isAny(of: text.texts, inReason: reason ?? "") else {
            let detail = "it contains the text to be erased, and a reason is kept for good"
            throw Refusal.judging([ParameterFault("reason", .notAllowed, detail)])
        }
        self.from = Sequence(UInt64(from))
        self.reason = isDryRun ? nil : reason
        commandID = request.entropy().request
    }

    private static func requireOneText(hasQuery: Bool, _ parameters: inout ParameterReader) {
        let isAbsent: Bool = parameters.set[.searchTerm] == .absent
        if hasQuery {
            if !isAbsent { parameters.fault(.query, .notAllowed, "not together with search.term") }
        } else if isAbsent {
            guard parameters.faults.isEmpty else { return }
            parameters.fault(.searchTerm, .missing, "it is required")
        } else if parameters.set.isEmpty(.searchTerm) {
            parameters.fault(.searchTerm, .empty, "at least one character")
        }
    }

    private static func text(
        of query: String, _ request: Request, _ state: GatewayState
    ) throws(Refusal) -> QuotedText {
        let text: QuotedText = try ErasureQuery(query, now: request.time.wall, request, state)
            .quoted
        guard !text.texts.isEmpty else {
            throw Refusal.judging([
                ParameterFault("q", .notAllowed, "at least one text or value that is not negated")
            ])
        }
        return text
    }

    package var grant: EventAccess? { access }

    package var auditedRead: AuditedRead? {
        AuditedRead(permission: ("administration", "replay"), details: ErasureListing.details)
    }

    package var firstQuestion: Query.Subject? {
        .slice(
            SliceRequest(
                from: from, until: nil, form: .rows, byteLimit: GatewayLimits.pageBytes,
                filter: text.filter))
    }

    package func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) -> [ExchangeAction] {
        guard case .slice(let slice) = input else { return askFirstQuestion }
        return [.carryOut(plan(after: slice, state))]
    }

    /// The response to the search, or the command that erases what it found. The last page always
    /// has a command, which also takes the text out of earlier commands and state tables.
    package func plan(after slice: Slice, _ state: GatewayState) -> RequestPlan {
        let page: QuotePage = page(of: slice, state)
        guard let reason, page.next == nil || !page.erasable.isEmpty else {
            return .respond(.json(page.json(erased: self.reason == nil ? nil : 0, logIndex: .zero)))
        }
        let order = RecordErasure(
            targets: page.erasable.map {
                RecordErasure.Target(
                    sequence: $0.sequence, subject: $0.subject, summary: $0.summary)
            }, notifications: page.notifications, reason: reason)
        return .command(
            CommandPlan(
                command: DirectoryCommand(
                    request: commandID, author: access.credential.id, change: .eraseRecords(order)),
                record: AuditRecord.encode(
                    "audit_events_fmp/erase", "", JSONObject(["reason": reason]),
                    by: access.credential), reveal: .erasedRecords(page.json), surface: .native))
    }

    private func page(of slice: Slice, _ state: GatewayState) -> QuotePage {
        let applications: Set<String> = Set((state.directory?.applications ?? []).map(\.slug))
        let live: [QuotePage.Watcher] =
            state.directory.map { watchers(in: $0, applications) } ?? []
        var page = QuotePage()
        page.take(slice, text, live: live, applications: applications)
        if page.next == nil, let directory = state.directory {
            let authority: Authority = access.credential.authority
            let showsUsers: Bool =
                authority.administersCluster && authority.permits("users", "index")
            page.take(directory, text, live: live, showsUsers: showsUsers)
        }
        return page
    }

    private func watchers(
        in directory: Directory, _ applications: Set<String>
    ) -> [QuotePage.Watcher] {
        func has(_ texts: [String], queries: [String]) -> Bool {
            let quoted: [String] = queries.flatMap {
                QuotingRecord.quotations(inQuery: $0, for: text, applications)
            }
            return (texts + quoted).contains { text.isFound(in: Array($0.utf8)) }
        }
        var found: [QuotePage.Watcher] = []
        for row in directory.subscriptions {
            let values: [String] = QuotingRecord.quotations(inFilters: row.filters, applications)
            guard has([row.term] + values, queries: [row.query]) else { continue }
            found.append(
                QuotePage.Watcher(
                    kind: row.sink == nil ? "subscription" : "sink", name: row.name,
                    application: row.sink == nil ? row.application : "", createdAt: row.createdAt))
        }
        for row in directory.monitors.monitors
        where has([], queries: [row.definition.rule.query, row.definition.rule.failedQuery]) {
            found.append(
                QuotePage.Watcher(kind: "monitor", name: row.name, createdAt: row.createdAt))
        }
        for row in directory.monitors.quietTimes.rows
        where has([row.time.hostName, row.time.scriptName], queries: []) {
            found.append(
                QuotePage.Watcher(
                    kind: "monitor", name: directory.monitors.monitor(row.monitor)?.name ?? "",
                    createdAt: row.createdAt, quietTime: row.id))
        }
        return found
    }
}
