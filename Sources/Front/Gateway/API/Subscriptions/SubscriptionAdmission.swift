import Bytes
import Crypto
import HTTPWire
import JSON
import Ledger
import PeerWire
import Records

// Subscriptions: events that the log remembers a reader to have taken.

extension GatewayCore {
    mutating func admitSubscription(
        _ route: Route, _ query: NativeQuery, _ head: HTTPHead, _ body: Range<Int>,
        _ bytes: Span<UInt8>, _ credential: Credential, requestID: String, _ entropy: () -> [UInt8]
    ) throws(Refusal) -> Admission {
        guard knowsOwners, let directory else {
            throw Refusal(.notReady, "Subscriptions need `daybook upgrade finish` first.")
        }
        if route.action == .indexSubscriptions { return .answer(index(directory, credential)) }
        if route.action == .createSubscription {
            return try create(
                route, body, bytes, credential,
                request: requestIdentity(head, bytes, credential, Entropy(entropy())))
        }
        let name = String(decoding: try subject(route, head, bytes), as: UTF8.self)
        guard let row = directory.subscription(name, of: credential.application) else {
            return .answer(
                problem(404, "no-such-subscription", "There is none of this name.", requestID))
        }
        switch route.action {
        case .readSubscription:
            return try read(row, query, credential, requestID: requestID)
        case .acknowledge:
            return try acknowledge(row, route, body, bytes, credential, requestID: requestID)
        default:
            let request = requestIdentity(head, bytes, credential, Entropy(entropy()))
            return change(
                .deleteSubscription(row.id), "subscriptions/delete", row.name, Array("{}".utf8),
                credential, request,
                then: .answer(Self.json(Array("{\"deleted\":true}".utf8))))
        }
    }

    // MARK: Making one

    private mutating func create(
        _ route: Route, _ body: Range<Int>, _ bytes: Span<UInt8>, _ credential: Credential,
        request: Identifier
    ) throws(Refusal) -> Admission {
        try set.read(bytes, body: body, query: nil)
        beginFaults()
        let name = subscriptionName(route)
        let (filters, term) = subscriptionFilters(route, bytes, credential.application)
        let from = number(.from, in: 0...Int64(Sequence.greatest.value), bytes)
        let known = directory?.subscription(name, of: credential.application)
        if let known, !known.selects(filters, term) {
            fault(.name, .conflict, "there is another one of this name")
        }
        try judgeFaults(inOrderOf: route)
        // Repeating a request is safe.
        if known != nil { return .subscription(name, of: credential.application) }
        if let check = check(from: from) { return check }
        let reach = credential.authority.reach("events", "subscribe") ?? .own
        let row = SubscriptionRow(
            name: name, application: credential.application, reach: reach,
            filters: filters, term: term,
            maker: String(decoding: credential.writtenBy, as: UTF8.self),
            position: from.map { Sequence(UInt64($0)) } ?? .greatest)
        var details: [UInt8] = []
        SubscriptionAnswer.append(conditionsOf: row, to: &details)
        return change(
            .createSubscription(row), "subscriptions/create", name, details, credential, request,
            then: .subscription(name, of: credential.application))
    }

    mutating func subscriptionName(_ route: Route) -> String {
        let name = text(.name, of: route) ?? ""
        let isName = name.utf8.allSatisfy { byte in
            (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte) || byte == 0x2D
        }
        if !isName { fault(.name, .notAllowed, "lower-case letters, digits and hyphens") }
        return name
    }

    mutating func subscriptionFilters(
        _ route: Route, _ bytes: Span<UInt8>, _ application: String
    ) -> (filters: [String], term: String) {
        var wanted = IndexRequest()
        wanted.term = text(.searchTerm, of: route) ?? ""
        wanted.filters = texts(.filters, bytes, limit: IndexRequest.filterLimit) ?? []
        let filter = searchFilter(wanted, times(of: application))
        if filter.uniqueID != nil || filter.values.contains(where: { $0.attribute == .uniqueID }) {
            fault(.filters, .notAllowed, "a subscription outlives a single event")
        }
        return (wanted.filters, wanted.term)
    }

    /// Which events the subscription brings, whosever they are.
    mutating func filter(of row: SubscriptionRow) -> EventFilter {
        var wanted = IndexRequest()
        (wanted.term, wanted.filters) = (row.term, row.filters)
        beginFaults()
        return searchFilter(wanted, times(of: row.application))
    }

    func change(
        _ change: DirectoryChange, _ action: String, _ name: String, _ details: [UInt8],
        _ credential: Credential, _ request: Identifier, then admission: Admission
    ) -> Admission {
        .command(
            CommandAdmission(
                command: DirectoryCommand(
                    request: request, author: credential.id, change: .directory(change)),
                record: administration(action, name, details, credential), surface: .native,
                then: admission))
    }

    // MARK: Reading

    /// The lease of whoever asks without one is named after the request: it is judged again once the log has it.
    private func reader(_ requestID: String, _ credential: Credential) -> Identifier {
        Identifier(hash.hash(credential.text + Array(requestID.utf8)).span, at: 0)
    }

    private mutating func read(
        _ row: SubscriptionRow, _ query: NativeQuery, _ credential: Credential, requestID: String
    ) throws(Refusal) -> Admission {
        var faults: [ParameterFault] = []
        let lease = query.word("lease")
        let given = lease.flatMap { Identifier($0) }
        if lease != nil, given == nil {
            faults.append(ParameterFault("lease", .unrecognized, "that of the last page"))
        }
        let size = sequence(query, "limit", &faults).map { Int(clamping: $0.value) }
        if let size, !(1...EventPage.largestSize).contains(size) {
            let detail = "1 to \(EventPage.largestSize)"
            faults.append(ParameterFault("limit", .notAllowed, detail))
        }
        let seconds = sequence(query, "wait", &faults)?.value ?? 0
        if seconds > EventPage.longestWait {
            faults.append(ParameterFault("wait", .notAllowed, "0 to \(EventPage.longestWait)"))
        }
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        let reader = given ?? self.reader(requestID, credential)
        let access = try access(credential, to: .subscription(row.reach))
        if let admission = try admit(reader: reader, to: row, credential, requestID: requestID) {
            return admission
        }
        var filter = filter(of: row)
        filter.reach = access.reach
        let page = EventPage(
            reader: reader, size: size ?? EventPage.largestSize,
            waiting: seconds * 1_000_000_000, now: moment.now)
        let slice = SliceRequest(
            from: row.position, until: nil, form: .rows, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        return .replay(
            ReplayAdmission(
                access: access, slice: slice, newest: nil, form: StreamForm(page), follow: true,
                stale: false, after: nil))
    }

    private mutating func acknowledge(
        _ row: SubscriptionRow, _ route: Route, _ body: Range<Int>, _ bytes: Span<UInt8>,
        _ credential: Credential, requestID: String
    ) throws(Refusal) -> Admission {
        _ = try access(credential, to: .subscription(row.reach))
        try set.read(bytes, body: body, query: nil)
        beginFaults()
        let reader = text(.lease, of: route).flatMap { Identifier($0) }
        if reader == nil { fault(.lease, .unrecognized, "that of the page") }
        let last = number(.sequence, in: 0...Int64(Sequence.greatest.value - 1), bytes)
        if last == nil { fault(.sequence, .missing, "that of the page, or of an event in it") }
        try judgeFaults(inOrderOf: route)
        guard let reader, let last else { return .answer(inUse(row, requestID: requestID)) }
        guard row.reader == reader else { return .answer(inUse(row, requestID: requestID)) }
        let position = Sequence(UInt64(last) + 1)
        guard position > row.position else {
            return .subscription(row.name, of: row.application)
        }
        if let check = check(position: position, of: "sequence") { return check }
        return try record(row.lease.change(.hold, by: reader, position: position), credential)
    }

    // MARK: Answers

    private func index(_ directory: Directory, _ credential: Credential) -> Answer {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name("subscriptions", to: &body)
        var array = JSONArrayWriter(to: &body)
        for row in directory.subscriptions where row.application == credential.application {
            array.element(to: &body)
            SubscriptionAnswer.append(row, at: moment.wall, to: &body)
        }
        array.close(to: &body)
        object.close(to: &body)
        return Self.json(body)
    }

    /// What the directory says of a subscription now.
    package func answer(
        aboutSubscription name: String, of application: String, requestID: String
    ) -> Answer {
        guard let row = directory?.subscription(name, of: application) else {
            return problem(404, "no-such-subscription", "It was deleted meanwhile.", requestID)
        }
        var body: [UInt8] = []
        if row.sink == nil {
            SubscriptionAnswer.append(row, at: moment.wall, to: &body)
        } else {
            SinkAnswer.append(row, logEnd: logEnd, at: moment.wall, to: &body)
        }
        return Self.json(body)
    }
}

/// Subscriptions as JSON objects.
enum SubscriptionAnswer {
    /// `logEnd`: for administrators, who are told how far it is behind.
    static func append(
        _ row: SubscriptionRow, logEnd: Sequence? = nil, at time: Timestamp,
        to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("name", row.name, to: &output)
        object.member("application", row.application, to: &output)
        append(conditionsOf: row, in: &object, to: &output)
        object.member("reach", row.reach.slug, to: &output)
        object.member("made_by", row.maker, to: &output)
        object.member("created_at", RFC3339.text(row.createdAt), to: &output)
        object.member("next_sequence", row.position.value, to: &output)
        if let logEnd { object.member("behind", row.behind(logEnd), to: &output) }
        if let end = row.readUntil(at: time) {
            object.member("read_until", RFC3339.text(end), to: &output)
        }
        object.close(to: &output)
    }

    static func append(conditionsOf row: SubscriptionRow, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        append(conditionsOf: row, in: &object, to: &output)
        object.close(to: &output)
    }

    static func append(
        conditionsOf row: SubscriptionRow, in object: inout JSONObjectWriter,
        to output: inout [UInt8]
    ) {
        object.name("filters", to: &output)
        var array = JSONArrayWriter(to: &output)
        for filter in row.filters {
            array.element(to: &output)
            JSONWriter.append(filter, to: &output)
        }
        array.close(to: &output)
        if !row.term.isEmpty { object.member("search.term", row.term, to: &output) }
    }
}
