import Bytes
import HTTPWire
import Ledger
import PeerWire
import Records

// The native surface: the token comes by Bearer alone; parameters of reads by the query string, of
// commands in the body.

extension GatewayCore {
    /// The credential of a native request.
    mutating func nativeCredential(
        _ head: HTTPHead, _ bytes: Span<UInt8>, for route: Route
    ) throws(Refusal) -> Credential {
        guard let text = bearer(head, bytes) else {
            throw Refusal(.invalidToken, "Send the token as `Authorization: Bearer TOKEN`.")
        }
        return try check(text, for: route)
    }

    mutating func admitNative(
        _ route: Route, _ head: HTTPHead, _ body: Range<Int>, _ bytes: Span<UInt8>,
        _ credential: Credential, _ requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        let query = try NativeQuery(head.query, bytes, of: route)
        switch route.action {
        case .appendEvents:
            return .bulk(credential, dateOrder: try dateOrder(in: query))
        case .dryRunEvents: return .dryRun(credential, dateOrder: try dateOrder(in: query))
        case .replayEvents: return try admitReplay(credential, query, head, bytes)
        case .exportEvents:
            return try admitExport(credential, query, request: Entropy(entropy()).request)
        case .createSubscription, .indexSubscriptions, .deleteSubscription, .readSubscription,
            .acknowledge:
            return try admitSubscription(
                route, query, head, body, bytes, credential, requestID: requestID, entropy)
        case .indexAllSubscriptions: return .answer(listAllSubscriptions())
        case .aboutSelf: return .answer(answerSelf(credential))
        case .volume: return try admitVolume(credential, query)
        case .createSink, .indexSinks, .deleteSink, .pauseSink, .resumeSink, .testSink,
            .updateSink, .indexSkipped, .resendSkipped, .dismissSkipped:
            return try admitSink(
                route, query, head, body, bytes, credential, requestID: requestID, entropy)
        case .nativeEvent:
            let uniqueID = try subject(route, head, bytes)
            var faults: [ParameterFault] = []
            let revision = sequence(query, "revision", &faults)
            if revision == .zero {
                faults.append(ParameterFault("revision", .notAllowed, "the first one is 1"))
            }
            let history = flag(query, "history", &faults)
            let stale = flag(query, "stale", &faults)
            let after = after(query, isStale: stale, &faults)
            let read = try readAdmission(
                credential, of: uniqueID,
                revision: revision.map { Revision(UInt32(clamping: $0.value)) }, history: history,
                on: .native, stale: stale, after: after, views: Views())
            guard faults.isEmpty else { throw Refusal.judging(faults) }
            return .read(read)
        case .cluster:
            return .clusterStatus(
                showsAddresses: showsAddresses(credential),
                tellsAccess: credential.authority.administersCluster,
                doubts: doubts(for: credential))
        case .readSettings: return .answer(settingsAnswer)
        case .updateSettings:
            try set.read(bytes, body: body, query: nil)
            return try admitSettings(
                route, credential, requestIdentity(head, bytes, credential, Entropy(entropy())))
        case .permissions: return .answer(try answer(about: query, credential))
        case .transfer: return try admitTransfer(credential, body, bytes)
        case .seal: return .cluster(.seal, author: credential.id)
        case .finishUpgrade:
            let record = administration("cluster/upgrade", "", Array("{}".utf8), credential)
            return .cluster(.raiseRules(record: record), author: credential.id)
        case .clusterFiles: return try admitFiles(credential, query)
        case .checkpoint, .logKey, .inclusionProof, .tile:
            return try admitTree(route, head, bytes, requestID: requestID)
        case .indexMembers: return .cluster(.members, author: credential.id)
        case .addMember, .moveMember, .promoteMember, .removeMember:
            return try admitMemberChange(route, credential, body, bytes)
        case .eraseRecords:
            try set.read(bytes, body: body, query: nil)
            return try admitQuoteSearch(route, bytes, credential, Entropy(entropy()).request)
        case .compact, .indexHolds, .addHold, .removeHold, .eraseNative:
            let request = requestIdentity(head, bytes, credential, Entropy(entropy()))
            return try admitRetention(route, query, head, body, bytes, credential, request)
        default: preconditionFailure("\(route.label) is not of the native surface")
        }
    }

    /// Where nodes are reached is for those who administer the cluster.
    private func showsAddresses(_ credential: Credential) -> Bool {
        !knowsOwners
            || credential.authority.mayAdminister
                && credential.authority.permits("members", "index")
    }

    private mutating func admitRetention(
        _ route: Route, _ query: NativeQuery, _ head: HTTPHead, _ body: Range<Int>,
        _ bytes: Span<UInt8>, _ credential: Credential, _ request: Identifier
    ) throws(Refusal) -> Admission {
        switch route.action {
        case .compact: return try admitCompaction(credential, body, bytes, request)
        case .indexHolds:
            return .cluster(
                .holds(after: query.text("after") ?? []), author: credential.id)
        case .addHold: return try admitHold(credential, body, bytes, request)
        case .removeHold:
            return try admitHoldRemoval(
                credential, try subject(route, head, bytes), request)
        case .eraseNative:
            try set.read(bytes, body: body, query: nil)
            return try admitErasure(credential, on: .native, request)
        default: preconditionFailure("\(route.label) is no command of retention")
        }
    }

    /// What stands in the path in place of a name.
    func subject(
        _ route: Route, _ head: HTTPHead, _ bytes: Span<UInt8>
    ) throws(Refusal) -> [UInt8] {
        let start = head.path.lowerBound + route.path.utf8CodeUnitCount
        let segment = start..<(head.path.upperBound - route.pathEnd.utf8CodeUnitCount)
        guard let uniqueID = Self.percentDecoded(bytes.copy(segment)) else {
            throw Refusal(.invalidParam, "The path is not well-formed percent-encoding.")
        }
        return uniqueID
    }

    private mutating func admitReplay(
        _ credential: Credential, _ query: NativeQuery, _ head: HTTPHead, _ bytes: Span<UInt8>
    ) throws(Refusal) -> Admission {
        var faults: [ParameterFault] = []
        var form = form(query, head, bytes, &faults)
        let resumed = resumed(head, bytes, &faults)
        let from = resumed ?? sequence(query, "from", &faults) ?? .zero
        let until = sequence(query, "until", &faults)
        var filter = filter(query, times(of: credential.application), &faults)
        filter.resources = resources(query, &faults)
        let newest = sequence(query, "newest", &faults).map { UInt32(clamping: $0.value) }
        let (follow, stale) = (flag(query, "follow", &faults), flag(query, "stale", &faults))
        let after = after(query, isStale: stale, &faults)
        switch query.word("purpose") {
        case nil: break
        case "erasure" where filter.resources == .auditEvents:
            // For anybody else it is an ordinary replay, which is recorded with its conditions.
            form.isErasureListing =
                (try? authorize(credential.authority, ("audit_events_fmp", "erase"))) != nil
        default: faults.append(ParameterFault("purpose", .unrecognized, "erasure, of audit events"))
        }
        let access = try access(credential, to: .replay(filter.resources))
        filter.reach = access.reach
        let includesRemoved: Bool = flag(query, "include_removed", &faults)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        var slice = SliceRequest(
            from: from, until: until, form: includesRemoved ? .export : .rows,
            byteLimit: GatewayLimits.pageBytes, filter: filter)
        slice.export.includesRemoved = includesRemoved
        return .replay(
            ReplayAdmission(
                access: access, slice: slice, newest: resumed == nil ? newest : nil, form: form,
                follow: follow, stale: stale, after: after,
                lastEvent: resumed.map { Sequence($0.value - 1) }))
    }

    func filter(
        _ query: NativeQuery, _ times: TimeReading, _ faults: inout [ParameterFault]
    ) -> EventFilter {
        var filter = EventFilter()
        for condition in EventCondition.all where query.knows(condition.name) {
            if condition.isFlag {
                guard flag(query, condition.name, &faults) else { continue }
            }
            guard let value = query.text(condition.name) else { continue }
            do throws(EventCondition.Fault) {
                try condition.add(value, to: &filter, times)
            } catch {
                faults.append(ParameterFault("\(condition.name)", error.kind, error.detail))
            }
        }
        guard query.knows("search.term") else { return filter }
        let name = query.word("search.attributes")
        let known = TextCondition.Attributes.named
        let attribute = known.first { $0.name == name }?.attribute
        if name != nil, attribute == nil {
            let names = known.map(\.name).joined(separator: ", ")
            faults.append(ParameterFault("search.attributes", .unrecognized, names))
        }
        guard let term = query.text("search.term") else { return filter }
        guard term.count <= Self.nameBytes else {
            let detail = "\(Self.nameBytes) bytes of UTF-8 at most"
            faults.append(ParameterFault("search.term", .tooLong, detail))
            return filter
        }
        filter.search = TextCondition(
            term: String(decoding: term, as: UTF8.self), in: attribute ?? .all)
        return filter
    }

    func resources(
        _ query: NativeQuery, _ faults: inout [ParameterFault]
    ) -> EventFilter.Resources {
        switch query.word("resource") {
        case nil, "audit_events_fmp": return .auditEvents
        case "administration": return .administration
        case "all": return .all
        default:
            let names = "audit_events_fmp, administration or all"
            faults.append(ParameterFault("resource", .unrecognized, names))
            return .auditEvents
        }
    }

    /// The sequence of an event that the reader knows to be recorded.
    private func after(
        _ query: NativeQuery, isStale: Bool, _ faults: inout [ParameterFault]
    ) -> Sequence? {
        let after = sequence(query, "after", &faults)
        if after != nil, isStale {
            faults.append(ParameterFault("after", .notAllowed, "not together with stale"))
        }
        return after
    }

    private func form(
        _ query: NativeQuery, _ head: HTTPHead, _ bytes: Span<UInt8>,
        _ faults: inout [ParameterFault]
    ) -> StreamForm {
        let format = query.word("format")
        if let format, !["ndjson", "cloudevents"].contains(format) {
            faults.append(ParameterFault("format", .unrecognized, "ndjson or cloudevents"))
        }
        return StreamForm(
            isEventStream: EventStream.isAccepted(head, bytes),
            isCloudEvents: format == "cloudevents", keepsAlive: flag(query, "keep_alive", &faults))
    }

    /// Where a reader of Server-Sent Events goes on that lost its connection: whatever it asked for first.
    private func resumed(
        _ head: HTTPHead, _ bytes: Span<UInt8>, _ faults: inout [ParameterFault]
    ) -> Sequence? {
        guard let value = head.value("last-event-id", in: bytes), !value.isEmpty else { return nil }
        let last = UInt64(String(decoding: bytes.copy(value), as: UTF8.self))
        guard let last, last < Sequence.greatest.value else {
            faults.append(ParameterFault("Last-Event-ID", .wrongType, "the id of an event"))
            return nil
        }
        return Sequence(last + 1)
    }

    func flag(
        _ query: NativeQuery, _ name: StaticString, _ faults: inout [ParameterFault]
    ) -> Bool {
        switch query.word(name) {
        case nil, "false": return false
        case "true": return true
        default:
            faults.append(ParameterFault("\(name)", .unrecognized, "true or false"))
            return false
        }
    }

    func sequence(
        _ query: NativeQuery, _ name: StaticString, _ faults: inout [ParameterFault]
    ) -> Sequence? {
        guard let text = query.text(name) else { return nil }
        if text.allSatisfy({ (0x30...0x39).contains($0) }),
            let value = UInt64(String(decoding: text, as: UTF8.self)),
            value <= Sequence.greatest.value
        {
            return Sequence(value)
        }
        faults.append(ParameterFault("\(name)", .wrongType, "a whole number from 0"))
        return nil
    }

    /// Decodes `%XX`; a plus sign stands for itself in a path.
    static func percentDecoded(_ text: [UInt8]) -> [UInt8]? {
        var decoded: [UInt8] = []
        var offset = 0
        while offset < text.count {
            if text[offset] == UInt8(ascii: "%") {
                guard offset + 2 < text.count,
                    let byte = Hex.decode(text.span.extracting((offset + 1)..<(offset + 3)))
                else { return nil }
                decoded.append(contentsOf: byte)
                offset += 3
            } else {
                decoded.append(text[offset])
                offset += 1
            }
        }
        let isText = UTF8Validation.firstDefect(decoded.span, in: 0..<decoded.count) == nil
        return isText && !decoded.isEmpty ? decoded : nil
    }
}
