import Bytes
import JSON
import Ledger
import PeerWire
import Records

// What a request to the index of events asks for, and its answer.

extension GatewayCore {
    mutating func admitSearch(
        _ route: Route, _ credential: Credential, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Admission {
        beginFaults()
        var request = indexRequest(
            route, bytes, sorts: SearchOrder.allCases.map(\.rawValue),
            attributes: TextCondition.Attributes.named.map(\.name))
        request.seconds = number(.pageSeconds, in: 1...60, bytes).map(UInt64.init)
        var filter = searchFilter(request, times(of: credential.application))
        let access = try access(credential, to: .index)
        filter.reach = access.reach
        var binding = SearchBinding(
            cluster: settings.clusterTag, search: CRC32C.checksum(filter.checksummed.span),
            sort: request.sortBy.flatMap(SearchOrder.init) ?? .sequence,
            isFalling: request.order == .desc)
        binding.key = cursorKey(for: credential)
        if let cursor = request.after { binding.validate(cursor) }
        let position = request.after.flatMap(binding.position)
        if request.after != nil, position == nil {
            fault(.pageAfter, .unrecognized, Self.cursorDetail)
        }
        if let position, request.wantsCount, position.count == nil {
            fault(
                .count, .notAllowed,
                "ask for it with the first page: its cursors go on with the count")
        }
        if binding.sort == .start, request.after == nil,
            request.skipped + request.size > SearchRun.sortedRows
        {
            fault(
                .pageNumber, .tooLong,
                "\(SearchRun.sortedRows) rows of a sort by start_time; go on with page.after")
        }
        try judgeFaults(inOrderOf: route)
        return .index(
            SearchRun(
                filter, request, access, from: position, binding: binding, views: views(credential),
                now: moment.now))
    }

    /// nil if the reader may see the history of all that it finds, or if gateways that know no signed
    /// cursors may still serve. The key is the hash of the secret of the cluster's first token: every
    /// gateway has it, also after that token is revoked, and no route shows it.
    private func cursorKey(for credential: Credential) -> [UInt8]? {
        let history = credential.authority.reach("audit_events_fmp", "history")
        guard logRules >= .v4, history != .all,
            history != credential.authority.reach("audit_events_fmp", "index")
        else { return nil }
        return directory?.tokens.min { ($0.createdAt, $0.id.value) < ($1.createdAt, $1.id.value) }?
            .secretDigest
    }

    mutating func searchFilter(_ request: IndexRequest, _ times: TimeReading) -> EventFilter {
        var filter = EventFilter()
        if !request.term.isEmpty {
            var attributes: TextCondition.Attributes = []
            for (name, attribute) in TextCondition.Attributes.named
            where request.attributes?.contains(name) ?? false {
                attributes.insert(attribute)
            }
            filter.search = TextCondition(
                term: request.term, in: attributes.isEmpty ? .all : attributes)
        }
        for name in request.filters {
            guard read(name, into: &filter, times) else { break }
        }
        return filter
    }

    /// Reads one of the filters; false when it is none.
    private mutating func read(
        _ text: String, into filter: inout EventFilter, _ times: TimeReading
    ) -> Bool {
        guard let (condition, value) = EventCondition.named(in: text) else {
            fault(.filters, .unrecognized, EventCondition.forms)
            return false
        }
        do throws(EventCondition.Fault) {
            try condition.add(Array((value ?? "").utf8), to: &filter, times)
        } catch {
            fault(.filters, error.kind, "\(condition.name): \(error.detail)")
            return false
        }
        return true
    }

    // MARK: The answer

    /// The answer to a search that is over.
    package func answer(_ search: SearchRun, requestID: String) -> Answer {
        switch search.report {
        case .counts(let counts, let request):
            return answer(counts, request, views: search.views, requestID: requestID)
        case .volume(let volume): return answer(volume)
        case nil: break
        }
        let result = search.finish()
        var names = writerNames(for: search.access.credential)
        var body: [UInt8] = []
        Envelope.appendSuccess(
            message: result.isComplete
                ? "Found." : "There is more to read than one answer may: go on with page.after.",
            views: search.views, requestID: requestID, to: &body
        ) { output in
            var object = JSONObjectWriter(to: &output)
            object.name("results", to: &output)
            var array = JSONArrayWriter(to: &output)
            for row in result.rows {
                array.element(to: &output)
                output.append(contentsOf: names?.insert(into: row) ?? row)
            }
            array.close(to: &output)
            if let count = result.count { object.member("count", count, to: &output) }
            object.member("complete", result.isComplete, to: &output)
            if let searched = result.searched {
                object.name("searched", to: &output)
                var share = JSONObjectWriter(to: &output)
                share.member("events", searched.events, to: &output)
                share.member("of", searched.all, to: &output)
                share.close(to: &output)
            }
            if let next = result.next {
                object.member("next", search.binding.cursor(next), to: &output)
            }
            object.close(to: &output)
        }
        return Answer(
            status: 200, contentType: Envelope.contentType, body: body,
            isPackable: !search.views.hasToken)
    }

    /// The answer to a cursor that is of another log.
    package func refuseCursor(requestID: String) -> Answer {
        refuse(
            Refusal.judging([
                ParameterFault(ParameterName.pageAfter.text, .unrecognized, Self.cursorDetail)
            ]), on: .compatible, requestID: requestID)
    }
}
