import Bytes
import ClusterClient
import Compression
import Crypto
import Gateway
import Linux
import PeerWire
import Reading
import Records

/// The threads of one loop that render and compress the rows of fast replays. They start at first use.
final class ReplayWorkers {
    /// More threads would wait for the loop, which sends all that they make.
    private static let threadLimit: Int = 4
    /// Twice the parts that one replay has under way or held.
    private static let jobLimit: Int = 32

    private var threads: WorkerThreads?
    /// The unfinished jobs of each thread; empty until the first use.
    private var loads: [Int] = []

    /// Whether nodes should render instead. This bounds the parts that abandoned replays leave queued.
    var isBehind: Bool { loads.reduce(0, +) >= Self.jobLimit }

    /// Runs `job` on the thread with the least work, and its result on the loop.
    func perform(for loop: GatewayServer, _ job: @escaping @Sendable () -> GatewayServer.Message) {
        if loads.isEmpty { start() }
        guard let threads, let number = loads.indices.min(by: { loads[$0] < loads[$1] }) else {
            // The system refuses more threads, so the loop does the work.
            return loop.inbox.put(job())
        }
        loads[number] += 1
        threads.perform(number: number) { [inbox = loop.inbox] in
            let finish: GatewayServer.Message = job()
            inbox.put { loop, now in
                loop.replayWorkers.loads[number] -= 1
                finish(loop, now)
            }
        }
    }

    private func start() {
        let count: Int = min(Process.coreCount, Self.threadLimit)
        threads = try? WorkerThreads(count: count, name: "replay")
        loads = Array(repeating: 0, count: count)
        // Posts go first on busy cores.
        for number in loads.indices { threads?.perform(number: number, Thread.giveWay) }
    }

    func stop() { threads?.stop() }
}

/// The output of a stream whose compressor is on a worker.
struct PackingBacklog {
    /// A shorter write is compressed by the loop, which takes about as long as handing it over.
    static let leastBytes: Int = 192 * 1_024

    /// The memory of the compressor and its input.
    let heldBytes: Int
    /// The writes and the ending that follow, in order.
    var actions: [ExchangeAction] = []
    /// The bytes of those writes.
    var byteCount: Int = 0
}

extension GatewayServer {
    /// Handles a `storedRows` frame.
    func renderStored(_ payload: Range<Int>, _ bytes: Span<UInt8>, from node: NodeID)
        throws(ByteDefect)
    {
        guard let part = try cluster.storedRows(payload, bytes, from: node) else { return }
        guard !replayWorkers.isBehind else { return cluster.rendered(nil, of: part.slice.head.id) }
        replayWorkers.perform(for: self) {
            var leaf = Leaf(hash: SHA256())
            let slice: Slice? = part.slice.rendered(for: part.request, leaf: &leaf)
            return { [id = part.slice.head.id] loop, _ in loop.cluster.rendered(slice, of: id) }
        }
    }

    /// Takes over an action of a stream if it is a long write to compress, or output that must follow one.
    func packsLater(_ action: ExchangeAction, _ connection: ClientConnection) -> Bool {
        switch action {
        case .write(let bytes) where connection.backlog == nil:
            guard bytes.count >= PackingBacklog.leastBytes, connection.read?.isStream == true,
                connection.compressor is ZstandardStream
            else { return false }
            packOnWorker(bytes, connection)
        case .write(let bytes):
            connection.backlog?.byteCount += bytes.count
            connection.backlog?.actions.append(action)
        case .end, .abort:
            connection.backlog?.actions.append(action)
        default: return false
        }
        return connection.backlog != nil
    }

    private func packOnWorker(_ bytes: [UInt8], _ connection: ClientConnection) {
        connection.backlog = PackingBacklog(
            heldBytes: bytes.capacity + (connection.compressor?.heldBytes ?? 0))
        // The worker has the only reference until it hands the compressor back.
        nonisolated(unsafe) let compressor: (any StreamCompressor)? = connection.compressor.take()
        replayWorkers.perform(for: self) { [slot = connection.slot, token = connection.token] in
            var packed: [UInt8] = []
            unsafe compressor?.pack(bytes.span, flush: .all, to: &packed)
            return { [packed] loop, now in
                guard slot < loop.slots.count, let connection = loop.slots[slot],
                    connection.token == token, let backlog = connection.backlog.take()
                else { return }
                connection.compressor = unsafe compressor
                loop.writeChunk(packed, connection, now: now)
                loop.perform(on: connection, now: now) { $0 += backlog.actions }
                loop.queue(connection)
            }
        }
    }
}
