import Bytes
import ClusterClient
import Crypto
import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Plays the server and a node for a `TailReader` and the replays around it.
struct TailDriver {
    struct Reader {
        var replay: Replay
        /// false: it asks the node for everything.
        let isShared: Bool
        var body: [UInt8] = []
        var ending: String?
        /// Its connection has no room.
        var isBlocked: Bool = false

        var text: String { String(decoding: body, as: UTF8.self) }
    }

    static let tailID: ExchangeID = .init(.max)

    var gateway: TestGateway = .init()
    var tail: TailReader = .init(exchange: TailDriver.tailID, isStale: false)
    var readers: [Reader] = []
    /// The stored records; nil for an erased event.
    var log: [[UInt8]?] = []
    var erasedThrough: LogIndex = .zero
    var hasLeader: Bool = true
    /// Events after which the node ends a slice.
    var sliceEvents: Int = .max
    /// Requests that the node has yet to answer, by exchange.
    var questions: [UInt64: SliceRequest] = [:]
    private(set) var questionCount: Int = 0
    private(set) var work: Int = 0

    var end: Sequence { Sequence(UInt64(log.count)) }

    private var context: ReaderContext {
        ReaderContext(
            time: Moment(now: gateway.now, wall: gateway.wall), wasPaused: false,
            leaderEnd: hasLeader ? end : nil)
    }

    // MARK: The node

    mutating func post(host: String = "a", notes: String = "1", application: String = "planox2") {
        let values: [UInt8] = Array((host + notes).utf8)
        var parameters = EventParameters()
        parameters.hostName = 0..<host.utf8.count
        parameters.notes = host.utf8.count..<values.count
        parameters.canonicalNotes = parameters.notes
        var record: [UInt8] = []
        RecordEncoder.append(
            parameters, values: values, application: Array(application.utf8), writtenBy: [],
            hash: SHA256(), to: &record)
        log.append(record)
        gateway.core.state.logEnd = end
    }

    mutating func erase(_ sequence: Int) {
        log[sequence] = nil
        erasedThrough = erasedThrough.next
    }

    /// The exchanges whose questions do not wait for events.
    var answerable: [UInt64] {
        questions.filter { !$0.value.waits || $0.value.from < end }.keys.sorted()
    }

    mutating func answer(_ exchange: UInt64) throws {
        let removed: SliceRequest? = questions.removeValue(forKey: exchange)
        let slice: Slice = try read(try #require(removed))
        if exchange == Self.tailID.value {
            tail.take(slice, now: gateway.now, gateway.core.state)
        } else {
            step(Int(exchange), .slice(slice))
        }
    }

    /// A filter over a list.
    private func read(_ request: SliceRequest) throws -> Slice {
        var slice = Slice(head: RowsHead(id: 0, outcome: .found))
        var leaf = Leaf(hash: SHA256())
        let filter = CompiledFilter(request.filter)
        let range: Range<UInt64> =
            request.from.value..<max(request.from, min(request.until ?? end, end)).value
        (slice.head.next, slice.head.end) = (request.from, end)
        for number in range.prefix(sliceEvents) {
            let sequence = Sequence(number)
            let time: Timestamp = TestGateway.start.advanced(byMicroseconds: Int(number))
            slice.head.next = sequence.advanced(by: 1)
            if let stored = log[Int(number)] {
                let record = try RecordView(decoding: stored.span, at: 0, end: stored.count)
                guard filter.accepts(record, in: stored.span, recordedAt: time) else { continue }
                if request.form == .records {
                    slice.rows += stored
                } else {
                    EventRow.append(
                        record, in: stored.span, sequence: sequence, recordedAt: time, leaf: &leaf,
                        includesOutcome: true, to: &slice.rows)
                }
            } else {
                let isShown: Bool =
                    request.form == .export
                    ? request.filter.reach.acceptsErased
                    : request.form == .rows && request.filter.acceptsErased(isNamed: false)
                guard isShown else { continue }
                slice.rows += Array("{\"erased\":true,\"sequence\":\(number)}\n".utf8)
            }
            slice.places.append(EventPlace(sequence: sequence, startedAt: time))
        }
        if request.form == .export {
            var export = ExportSlice()
            export.rows = slice.rows
            slice.rows = export.encoded
        }
        return slice
    }

    /// The tail's question gets no answer.
    mutating func timeOut() {
        questions[Self.tailID.value] = nil
        tail.timeOut(leaderEnd: context.leaderEnd)
    }

    // MARK: The server

    /// Opens a followed stream, and returns its reader's index.
    @discardableResult
    mutating func follow(
        _ parameters: String = "", isEventStream: Bool = false, isShared: Bool = true,
        bearer: String = TestGateway.application.text
    ) throws -> Int {
        let driver = try ReplayDriver(
            "/v1/events?follow=true" + parameters,
            headers: isEventStream ? [("Accept", "text/event-stream")] : [], bearer: bearer,
            gateway: gateway)
        return open(driver.replay, isShared: isShared)
    }

    mutating func open(_ replay: Replay, isShared: Bool = true) -> Int {
        readers.append(Reader(replay: replay, isShared: isShared))
        step(readers.count - 1, .start(isHead: false))
        return readers.count - 1
    }

    mutating func step(_ index: Int, _ input: ReadInput) {
        let exchange = ExchangeID(UInt64(index))
        let (context, state): (ReaderContext, GatewayState) = (context, gateway.core.state)
        var actions: [ExchangeAction] = []
        readers[index].replay.step(input, context, state, into: &actions)
        if !readers[index].isBlocked {
            readers[index].replay.step(.outputDrained, context, state, into: &actions)
        }
        for action in actions {
            switch action {
            case .query(_, let request, _):
                if readers[index].isShared, let follower = readers[index].replay.follower,
                    tail.join(follower, as: exchange, context, state)
                {
                    continue
                }
                ask(request, exchange)
            case .cancelReads:
                questions[exchange.value] = nil
                tail.leave(exchange)
            case .write(let bytes): readers[index].body += bytes
            case .end, .abort, .refuse: readers[index].ending = action.summary
            default: break
            }
        }
    }

    private mutating func ask(_ request: SliceRequest, _ exchange: ExchangeID) {
        #expect(questions[exchange.value] == nil, "two questions at once")
        questions[exchange.value] = request
        questionCount += 1
    }

    /// One turn of the loop.
    mutating func advance() {
        var actions: [TailReader.Action] = []
        let context: ReaderContext = context
        work += tail.advance(
            context, gateway.core.state, erasedThrough: erasedThrough, into: &actions)
        for action in actions {
            switch action {
            case .query(let exchange, _, let request): ask(request, exchange)
            case .input(let exchange, let input): step(Int(exchange.value), input)
            }
        }
    }

    /// Runs until everybody waits for events.
    mutating func settle() throws {
        repeat {
            for exchange in answerable { try answer(exchange) }
            advance()
        } while tail.hasWork || !answerable.isEmpty
    }

    /// Time passes, and the sweep visits the readers that it must.
    mutating func wait(seconds: UInt64) {
        gateway.now = gateway.now.advanced(byNanoseconds: seconds * 1_000_000_000)
        if hasLeader { gateway.core.state.heardAt = gateway.now }
        for index in readers.indices {
            let exchange = ExchangeID(UInt64(index))
            let isDue: Bool =
                readers[index].replay.stream?.nextTick.map { $0 <= gateway.now } ?? false
            guard isDue || !tail.has(exchange) else { continue }
            if let progress = tail.progress(of: exchange) { step(index, progress) }
            step(index, .tick)
        }
    }

    /// Changes the directory as a gateway does when a node tells it.
    mutating func change(_ change: DirectoryCommand.Change) {
        let wall: Timestamp = gateway.wall
        let fits: Bool = gateway.core.state.changeDirectory(by: change) {
            $0?.apply(change, at: wall) ?? false
        }
        #expect(fits)
    }

    func sequences(of index: Int) -> [UInt64] {
        readers[index].body.split(separator: 0x0A).map { line in
            let row: [UInt8] = Array(line)
            return RowSequence(row.span).value
        }
    }
}
