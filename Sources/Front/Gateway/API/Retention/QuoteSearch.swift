import Ledger
package import PeerWire
import Records

// Invariants:
// - the text goes to the node that is read, and into no command or record
// - every record before `next` that has the text is erased, or is listed as one that stays

/// One page of the search for a text in the cluster's own records, and of their erasure.
package struct QuoteSearch: Sendable {
    private let text: TextCondition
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
        guard access.reach.administration == .all, !state.knowsOwners || eraseReach == .all else {
            throw Refusal(
                .permissionDenied,
                "This needs audit_events_fmp/erase and administration/replay for all applications.")
        }
        let term: String = request.parameters.text(.searchTerm) ?? ""
        let reason: String? = request.parameters.text(.reason)
        let isDryRun: Bool = request.parameters.flag(.dryRun) ?? false
        let from: Int64 =
            request.parameters.number(.from, in: 0...Int64(Sequence.greatest.value), bytes) ?? 0
        try request.parameters.validateInDeclaredOrder()
        guard isDryRun || reason != nil else {
            throw Refusal.judging([ParameterFault("reason", .missing, "it is required")])
        }
        text = TextCondition(term: term, in: [.scriptName, .notes])
        self.from = Sequence(UInt64(from))
        self.reason = isDryRun ? nil : reason
        commandID = request.entropy().request
    }

    package var question: SliceRequest {
        var filter: EventFilter = EventFilter()
        filter.resources = .administration
        filter.search = text
        return SliceRequest(
            from: from, until: nil, form: .rows, byteLimit: GatewayLimits.pageBytes, filter: filter)
    }

    /// The response to the search, or the command that erases what it found. The last page always
    /// has a command, which also takes the text out of earlier commands and state tables.
    package func plan(after slice: Slice, _ state: GatewayState) -> RequestPlan {
        let page: QuotePage = page(of: slice, state)
        guard let reason, page.canErase, page.next == nil || !page.erasable.isEmpty else {
            return .respond(.json(page.json(erased: self.reason == nil ? nil : 0, logIndex: .zero)))
        }
        let order: RecordErasure = RecordErasure(
            targets: page.erasable.map {
                RecordErasure.Target(
                    sequence: $0.sequence, subject: $0.subject, summary: $0.summary)
            }, notifications: page.notifications, reason: reason)
        return .command(
            CommandPlan(
                command: DirectoryCommand(
                    request: commandID, author: access.credential.id, change: .eraseRecords(order)),
                record: AuditRecord.encode(
                    "audit_events_fmp/erase", "", AuditRecord.details(["reason": reason]),
                    by: access.credential), reveal: .quotes(page), surface: .native))
    }

    private func page(of slice: Slice, _ state: GatewayState) -> QuotePage {
        let applications: Set<String> = Set((state.directory?.applications ?? []).map(\.slug))
        let live: [SubscriptionRow] = (state.directory?.subscriptions ?? []).filter { row in
            let texts: [String] =
                [row.term] + QuotingRecord.quotations(inFilters: row.filters, applications)
            return texts.contains { text.isFound(in: Array($0.utf8)) }
        }
        var page: QuotePage = QuotePage(canErase: state.logRules >= .v4)
        page.take(slice, text, live: live, applications: applications)
        if page.next == nil, let directory = state.directory {
            let authority: Authority = access.credential.authority
            let showsUsers: Bool =
                authority.administersCluster && authority.permits("users", "index")
            page.take(directory, text, live: live, showsUsers: showsUsers)
        }
        return page
    }
}
