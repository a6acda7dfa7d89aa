import Bytes
import Consensus
import Ledger
import Records
import Testing

@testable import PeerWire

/// A payload of each kind of frame, and what reads and writes it again.
struct Sample: Sendable {
    let kind: FrameKind
    let name: String
    let payload: [UInt8]
    /// Reads the payload in `range` and writes what it read.
    let again: @Sendable (Range<Int>, [UInt8]) throws(ByteDefect) -> [UInt8]

    static func written(_ write: (inout [UInt8]) -> Void) -> [UInt8] {
        var payload: [UInt8] = []
        write(&payload)
        return payload
    }

    /// The payload of the one frame that `write` appends.
    static func framed(_ write: (inout [UInt8]) -> Void) -> [UInt8] {
        Array(written(write)[Frame.headerByteCount...])
    }

    // MARK: Handshake and status

    static let hello = Handshake(
        role: .node, clusterID: Identifier(high: 1, low: 2), node: NodeID(3),
        incarnation: Identifier(high: 4, low: 5))

    static let status: NodeStatus = {
        var status = NodeStatus(node: NodeID(2))
        status.role = .leader
        status.term = Term(7)
        status.leader = NodeID(2)
        status.serves = true
        (status.commit, status.applied, status.lastIndex) = (LogIndex(9), LogIndex(8), LogIndex(10))
        status.nextSequence = Sequence(11)
        status.heardMilliseconds = 12
        status.logBytes = 13
        status.storage.takeover = Takeover(fetchedBytes: 14, totalBytes: 15)
        status.storage.compaction.run = .init(
            index: LogIndex(5), policy: .latest, outcome: .noMajority,
            startedAt: Timestamp(microseconds: 6), segments: 7, done: 3)
        status.storage.compaction.figures.erased = 2
        status.storage.compaction.total.bytesAfter = 8
        status.storage.compaction.stage = .withheld
        status.storage.compaction.isSettled = false
        status.storage.compaction.figures.expired = 3
        status.shortage = RoomShortage(work: .erasure, byteCount: 5)
        status.readerCount = 8
        status.uncopied = [UncopiedEvent(sequence: Sequence(4), recordedAt: .init(microseconds: 5))]
        status.storage.compaction.holds = 4
        status.storage.compaction.caseHolds = 2
        status.rules = RulesInForce(.v2, since: LogIndex(4))
        status.olderClients = 3
        status.clockDifference = -5
        status.elsewhere = [Member(id: NodeID(1), address: "c:1")]
        status.logAhead = 6
        status.withheldDifference = -7
        (status.treeSize, status.checkpointSize) = (11, 10)
        var schedule = RetentionStatus.Schedule(
            order: CompactionOrder(policy: .newerThan, keptMicroseconds: 5, sealsFirst: false),
            periodMicroseconds: 6)
        (schedule.timeBound, schedule.isHeldBack) = (Timestamp(microseconds: 7), true)
        (schedule.setAt, schedule.suspension) = (Timestamp(microseconds: 4), .restore)
        status.retention = RetentionStatus(
            schedule: schedule,
            oldestEvent: .event(Sequence(8), recordedAt: Timestamp(microseconds: 9)))
        status.retention?.segmentsToRecord = 10
        status.retention?.ignoredFlags = schedule
        status.retention?.oldestErasure = LogIndex(11)
        status.connectivity = Connectivity(
            uptimeMilliseconds: 16,
            peers: [.init(id: NodeID(1), silentMilliseconds: 17, stalledMilliseconds: 18)])
        status.connectivity?.isChangingMembers = true
        status.connectivity?.transferStalledMilliseconds = 19
        status.watches = WatchUsage(runs: 20, watches: 21, watchLimit: 22)
        var space = SpaceUsage()
        (space.segmentBytes, space.indexBytes, space.treeBytes, space.otherBytes) = (23, 24, 25, 26)
        (space.preallocatedBytes, space.fileCount, space.growthSeconds) = (27, 28, 29)
        status.space = space
        status.columns = ColumnStatus(byteCount: 30, missingSegments: 31)
        status.members = [
            NodeStatus.Member(id: NodeID(1), address: "a:1", durable: LogIndex(6)),
            NodeStatus.Member(id: NodeID(2), address: "b:2", durable: LogIndex(10)),
        ]
        return status
    }()

    static let health = NodeHealth(
        disk: DiskSpace(free: 1, total: 3, watermark: 2), clock: Timestamp(microseconds: 4))

    static let reach = EventReach(
        auditEvents: .own, administration: .all, application: Array("planox2".utf8), number: 3)

    static let query: [Query] = {
        var filter = EventFilter()
        filter.resources = .all
        filter.uniqueID = Array("x".utf8)
        filter.fileName = []
        filter.since = Timestamp(microseconds: -5)
        filter.state = .finished
        filter.search = TextCondition(term: "Naïve", in: [.notes, .uniqueID])
        filter.newestBefore = Sequence(12)
        var page = SliceRequest(
            from: Sequence(3), until: Sequence(9), form: .rows, byteLimit: 77, filter: filter)
        page.waits = true
        let open = SliceRequest(
            from: .zero, until: nil, form: .rows, byteLimit: 1, filter: EventFilter())
        var bounded = open
        bounded.filter.reach = reach
        return [
            Query(id: 1, consistency: .linearizable, subject: .slice(page)),
            Query(id: 2, consistency: .after(Sequence(4)), subject: .slice(open)),
            Query(
                id: 3, consistency: .stale,
                subject: .event(
                    uniqueID: Array("é".utf8), revision: Revision(2), history: false)),
            Query(
                id: 4, consistency: .linearizable,
                subject: .event(uniqueID: [0x61], revision: nil, history: true)),
            Query(id: 5, consistency: .linearizable, subject: .slice(bounded)),
            Query(
                id: 6, consistency: .linearizable,
                subject: .event(uniqueID: [0x61], revision: nil, history: true, reach: reach)),
            Query(id: 7, consistency: .linearizable, subject: .slice(slice(page.filter))),
        ]
    }()

    private static func slice(_ known: EventFilter) -> SliceRequest {
        var filter = known
        filter.recordedSince = Timestamp(microseconds: 7)
        filter.shorterThan = 60_000_000
        filter.values = [
            AttributeValue(.updatedIn, Array("Büro".utf8)),
            AttributeValue(.application, [0x61], isExcluded: true),
        ]
        var slice = SliceRequest(
            from: Sequence(2), until: Sequence(99), form: .summaries, byteLimit: 8, filter: filter)
        slice.isFalling = true
        slice.named = [Sequence(3), Sequence(98)]
        slice.matchLimit = 5
        return slice
    }

    static let command: [CommandRequest] = {
        var record: [UInt8] = []
        RecordEncoder.appendAdministration(
            action: "tokens/create", subject: "s", details: Array("{}".utf8), application: "a",
            writtenBy: "w", to: &record)
        let row = TokenRow(
            id: TokenID(7), kind: .application, application: "planox2", name: "n",
            permissions: ["*", "events/*"], secretDigest: [UInt8](repeating: 3, count: 32),
            createdAt: .absent)
        let batch = ErasureBatch(uniqueIDs: [[1], [2, 3]], reason: "r")
        return [.createToken(row), .revokeToken(TokenID(9)), .eraseBatch(batch)].map {
            CommandRequest(
                id: 5, record: record,
                command: DirectoryCommand(
                    request: Identifier(high: 1, low: 2), author: TokenID(1), change: $0))
        }
    }()

    static let outcomes: [CommandReply.Outcome] = [
        .done(.created(TokenID(1))), .done(.revoked(TokenID(2))), .unknownToken, .refused, .none,
        .unknown, .done(.compacting(LogIndex(9))), .done(.held), .done(.released),
        .done(.erased(3)), .unknownID, .running, .held, .closed, .full,
        .done(.user(UserID(4))), .done(.session(TokenID(5))), .done(.changed),
        .objected(.emailTaken), .heldForCase(name: Array("é".utf8)),
        .erasures(
            ErasureResults(
                index: LogIndex(7),
                outcomes: [
                    .erased(events: 2, newest: Sequence(5)), .erased(events: 1, newest: nil), .held,
                    .unknownID, .refused, .heldForCase(name: Array("é".utf8)),
                ])),
    ]

    private static var readers: RemovedRanges {
        var readers = RemovedRanges()
        readers.add([Sequence(3)...Sequence(4), Sequence(8)...Sequence(8)], for: .all)
        readers.add([Sequence(3)...Sequence(8)], for: .application(slug: Array("shop".utf8)))
        return readers
    }

    static let reports = [
        CompactionReport(
            compaction: LogIndex(5),
            stage: .made([Digest([UInt8](repeating: 7, count: 32)), .zero])),
        CompactionReport(compaction: LogIndex(6), stage: .made([])),
        CompactionReport(
            compaction: LogIndex(6),
            stage: .made([.zero], removals: [RemovalBitmaps(Sequence(3)..<Sequence(9)).range])),
        CompactionReport(compaction: LogIndex(7), stage: .withheld),
        CompactionReport(compaction: LogIndex(8), stage: .failed),
        CompactionReport(compaction: LogIndex(9), stage: .swapped),
        CompactionReport(
            compaction: LogIndex(10), stage: .made([.zero], removals: []), readers: readers),
        CompactionReport(
            compaction: LogIndex(11), stage: .made([.zero], removals: []), readers: readers,
            removed: RemovedAmount(revisions: 3, freedBytes: -4)),
    ]

    // MARK: Consensus

    static let entries: [Entry] = {
        let first = Entry(
            kind: .noOperation, term: Term(2), after: nil, timestamp: Timestamp(microseconds: 1))
        let second = Entry(
            kind: .events, term: Term(3), after: first.header, recordCount: 1,
            timestamp: Timestamp(microseconds: 2), body: [1, 2, 3])
        return [first, second]
    }()

    static let messages: [Message] = {
        let last = LogPosition(term: Term(2), index: LogIndex(3))
        let descriptors = entries.map {
            EntryDescriptor(position: $0.header.position, byteCount: $0.bytes.count)
        }
        func append(_ entries: [EntryDescriptor]) -> Message {
            .appendRequest(
                AppendRequest(
                    term: Term(4), previous: last, entries: entries, commit: LogIndex(2),
                    readContext: 6, window: 7))
        }
        func response(_ result: AppendResponse.Result) -> Message {
            .appendResponse(AppendResponse(term: Term(4), result: result, readContext: 8))
        }
        return [
            .preVoteRequest(term: Term(9), last: last), .voteRequest(term: Term(9), last: last),
            .preVoteResponse(term: Term(9), granted: true),
            .preVoteResponse(term: Term(9), granted: false),
            .voteResponse(term: Term(9), granted: true),
            .voteResponse(term: Term(9), granted: false),
            append([]), append(descriptors),
            .voteRequest(term: Term(9), last: last, byOrder: true), .timeoutNow(term: Term(9)),
            .installHint(term: Term(9), base: last),
            response(.matched(through: last)),
            response(.rejected(previous: LogIndex(7), hint: last, window: 5)),
        ]
    }()

    static func kind(of message: Message) -> FrameKind {
        switch message {
        case .preVoteRequest, .voteRequest: .voteRequest
        case .preVoteResponse, .voteResponse: .voteResponse
        case .appendRequest: .appendRequest
        case .appendResponse: .appendResponse
        case .timeoutNow: .timeoutNow
        case .installHint: .installHint
        }
    }

    static func entries(of message: Message) -> [Entry] {
        if case .appendRequest(let request) = message, !request.entries.isEmpty {
            entries
        } else {
            []
        }
    }

    // MARK: All

    /// Frames whose payloads end where their fields say; every truncation is a defect.
    static let closed: [Sample] = {
        var samples = [
            Sample(kind: .hello, name: "hello", payload: written { hello.append(to: &$0) }) {
                range, bytes throws(ByteDefect) in
                let read = try Handshake(range, bytes.span)
                return written { read.append(to: &$0) }
            },
            Sample(kind: .status, name: "status", payload: written { status.append(to: &$0) }) {
                range, bytes throws(ByteDefect) in
                let read = try NodeStatus(range, bytes.span)
                return written { read.append(to: &$0) }
            },
        ]
        for query in query {
            samples.append(
                Sample(
                    kind: .query, name: "query \(query.id)",
                    payload: written { query.append(to: &$0) }
                ) { range, bytes throws(ByteDefect) in
                    let read = try Query(range, bytes.span)
                    return written { read.append(to: &$0) }
                })
        }
        for command in command {
            samples.append(
                Sample(
                    kind: .command, name: "command",
                    payload: written { command.append(to: &$0) }
                ) { range, bytes throws(ByteDefect) in
                    let read = try CommandRequest(range, bytes.span)
                    return written { read.append(to: &$0) }
                })
        }
        for outcome in outcomes {
            let reply = CommandReply(id: 6, outcome: outcome)
            samples.append(
                Sample(
                    kind: .commandAnswer, name: "\(outcome)",
                    payload: written { reply.append(to: &$0) }
                ) { range, bytes throws(ByteDefect) in
                    let read = try CommandReply(range, bytes.span)
                    return written { read.append(to: &$0) }
                })
        }
        for report in reports {
            samples.append(
                Sample(
                    kind: .compactionReport, name: "\(report)",
                    payload: written { report.append(to: &$0) }
                ) { range, bytes throws(ByteDefect) in
                    let read = try CompactionReport(range, bytes.span)
                    return written { read.append(to: &$0) }
                })
        }
        samples.append(
            Sample(
                kind: .nodeHealth, name: "health", payload: written { health.append(to: &$0) }
            ) { range, bytes throws(ByteDefect) in
                var cursor = ByteCursor(range)
                let read = try NodeHealth(&cursor, bytes.span)
                return written { read.append(to: &$0) }
            })
        return samples + cluster + consensus
    }()

    static let clusterReplies: [ClusterReply.Outcome] =
        [
            .leads(NodeID(2), Term(3)), .none, .unknown, .estimate(estimate),
            .estimate(measuredEstimate), .estimate(countedEstimate), .holds(holds),
            .sealed(through: LogIndex(8), next: Sequence(5)), .members(members), .retention(nil),
            .caseHolds([caseHold, holdByStart]), .coverage(nil),
            .heldEvents(
                HeldEvents(
                    held: [HeldEvents.Row(uniqueID: [0x61], caseName: [0x62])], unchecked: [[0x63]])
            ),
            .coverage(CoveragePage(events: 3, next: Sequence(9))),
            .copy(CopyGrant(destination: "é:/a", isGranted: false, writer: "b")),
            .rules(RulesInForce(.v2, since: LogIndex(7)), wasSo: true),
        ]
        + ClusterReply.Reason.allCases.map { .refused($0, detail: "é") }

    static let members = MemberReport(
        index: LogIndex(7), lastIndex: LogIndex(9), members: [voter, learner])

    static let voter: NodeStatus.Member = {
        var member = NodeStatus.Member(id: NodeID(1), address: "a:1", durable: LogIndex(9))
        member.incarnation = Identifier(high: 1, low: 2)
        member.isReachable = true
        return member
    }()

    static let learner: NodeStatus.Member = {
        var member = NodeStatus.Member(id: NodeID(4), address: "é:1", durable: LogIndex(3))
        member.role = .learner
        member.isDistrusted = true
        return member
    }()

    static let estimate: CompactionEstimate = {
        var estimate = CompactionEstimate()
        var figures = CompactionFigures()
        (figures.compacted, figures.erased) = (5, 6)
        (figures.bytesBefore, figures.bytesAfter) = (700, 300)
        estimate.rows = [
            .init(firstIndex: LogIndex(9), generation: 2, kept: 4, figures: figures)
        ]
        estimate.next = 3
        return estimate
    }()

    static let measuredEstimate: CompactionEstimate = {
        var effect = CompactionEffect()
        (effect.wholeEvents, effect.segmentBytes) = (1, -2)
        (effect.derivedBytes, effect.preallocatedBytes) = (.min, .max)
        var page = estimate
        page.effect = effect
        return page
    }()

    static let holds = HoldsPage(
        rows: [
            .init(
                uniqueID: Array("é".utf8), reason: "case 7", author: TokenID(8),
                since: Timestamp(microseconds: 9))
        ], hasMore: true)

    static let caseHold: CaseHoldRow = .init(
        CaseHold(
            name: Array("é".utf8),
            scope: HoldScope(
                application: HoldScope.Application(slug: Array("a".utf8), number: 2),
                scriptName: Array("s".utf8), recordedUntil: Timestamp(microseconds: 7)),
            reason: "r"), author: TokenID(8), since: Timestamp(microseconds: 9))

    static let holdByStart: CaseHoldRow = .init(
        CaseHold(
            name: [0x62], scope: HoldScope(startedSince: Timestamp(microseconds: 3)), reason: "r"),
        author: TokenID(8), since: Timestamp(microseconds: 9))

    static let countedEstimate: CompactionEstimate = {
        var estimate = measuredEstimate
        estimate.readers = [ReaderLoss(id: SubscriptionID(5), revisions: 6, isExact: true)]
        return estimate
    }()

    static let scopes = [nil, EventFilter()].map {
        ReaderScope(
            id: SubscriptionID(5),
            unread: [Sequence(1)..<Sequence(3), Sequence(7)..<Sequence.greatest],
            filter: $0)
    }

    static let actions: [ClusterCommand.Action] = [
        .estimate(CompactionOrder(policy: .latest, sealsFirst: true), from: 1, readers: scopes),
        .transfer(to: NodeID(3)), .seal,
        .estimate(
            CompactionOrder(policy: .newerThan, keptMicroseconds: 5, sealsFirst: true), from: 6),
        .holds(after: Array("a".utf8)), .members, .retention,
        .caseHolds, .coverage(ofCase: Array("é".utf8), from: Sequence(4)),
        .heldEvents([[0x61], [0x62, 0x63]]),
        .change(.add(NodeID(4), address: "é:1")), .change(.promote(NodeID(4))),
        .change(.remove(NodeID(4))), .change(.move(NodeID(4), address: "é:2")),
        .raiseRules(record: command[0].record),
        .copy(CopyReport(destination: "é:/a", writer: Identifier(high: 1, low: 2), host: "b")),
    ]

    static let cluster: [Sample] = {
        let commands = actions.map { action in
            let command = ClusterCommand(id: 1, author: TokenID(2), action: action)
            return Sample(
                kind: .clusterCommand, name: "\(action)",
                payload: written { command.append(to: &$0) }
            ) { range, bytes throws(ByteDefect) in
                let read = try ClusterCommand(range, bytes.span)
                return written { read.append(to: &$0) }
            }
        }
        return commands
            + clusterReplies.map { outcome in
                let reply = ClusterReply(id: 4, outcome: outcome)
                return Sample(
                    kind: .clusterAnswer, name: "\(outcome)",
                    payload: written { reply.append(to: &$0) }
                ) { range, bytes throws(ByteDefect) in
                    let read = try ClusterReply(range, bytes.span)
                    return written { read.append(to: &$0) }
                }
            }
    }()

    static let consensus: [Sample] = messages.map { message in
        let kind = kind(of: message)
        return Sample(
            kind: kind, name: "\(kind)",
            payload: framed {
                ConsensusFrames.append(message, entries: entries(of: message), to: &$0)
            }
        ) { range, bytes throws(ByteDefect) in
            let read = try ConsensusFrames.read(kind, range, bytes.span)
            return framed {
                ConsensusFrames.append(read.message, entries: read.entries, to: &$0)
            }
        }
    }
}
