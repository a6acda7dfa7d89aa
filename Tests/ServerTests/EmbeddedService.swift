import Crypto
import Gateway
import Glibc
import Linux
import Records
import Replica
import SegmentLog
import Server

/// A node and a gateway in this process on a directory of their own, for tests over real sockets.
final class EmbeddedService {
    let token: String
    let port: UInt16
    let directory: String
    private let stopper: @Sendable () -> Void
    private let ended: Mailbox<String?>

    /// Founds the store where there is none yet, and starts it.
    init(directory: String, secret: [UInt8], settings: ReplicaSettings = ReplicaSettings()) throws {
        let row = TokenRow(
            id: TokenID(7), kind: .administrator, application: "", name: "test",
            permissions: ["*"], secretDigest: SHA256().hash(secret), createdAt: .absent)
        let genesis = Genesis(
            clusterID: Identifier(high: 1, low: 2),
            members: [Member(id: NodeID(1), address: "127.0.0.1:1")], administrator: row)
        token = TokenText(kind: .administrator, id: row.id, secret: secret).text
        self.directory = directory
        if !SmallFile.exists(directory + "/identity") {
            try NodeDirectory.found(
                directory, genesis: genesis.entry(createdAt: Timestamp(microseconds: 1)),
                node: NodeID(1), incarnation: Identifier(high: 3, low: 4))
        }
        var node = NodeConfiguration(directory: directory)
        node.settings = settings
        node.settings.log.segmentBytes = 64 * 1_024
        var gateway = GatewayConfiguration(
            listen: "127.0.0.1:0", clusterID: genesis.clusterID, members: genesis.members,
            version: "test")
        // Readers have a low priority, and wait long on a busy machine.
        gateway.settings.requestDeadlineNanoseconds = 100_000_000_000
        let started = try Mailbox<(UInt16, @Sendable () -> Void)>(isBlocking: true)
        let ended = try Mailbox<String?>(isBlocking: true)
        let thread = try Thread.start(name: "embedded") { [gateway] in
            do {
                try EmbeddedServer.run(node, gateway) {
                    started.put((try $0.localPort(), $0.stopper))
                }
                ended.put(nil)
            } catch {
                ended.put("\(error)")
            }
        }
        _ = consume thread
        var starts: [(UInt16, @Sendable () -> Void)] = []
        started.waitAndTake(into: &starts)
        (port, stopper) = starts[0]
        self.ended = ended
    }

    /// Ends it and returns what it failed with, nil for a clean end.
    func stop() -> String? {
        stopper()
        var ends: [String?] = []
        ended.waitAndTake(into: &ends)
        return ends[0]
    }

    func exchange(_ request: String) throws -> String {
        try answer(to: request, at: port)
    }

    /// Sends one request, reads the first bytes of the answer, and vanishes with the rest unread.
    func abandon(_ request: String) throws {
        let socket = try StreamSocket.connect(to: try SocketAddress("127.0.0.1:\(port)"))
        let poller = try Poller()
        try poller.register(socket.descriptor, token: 0, interest: [.read, .write])
        let output = Array(request.utf8)
        var sent = 0
        var answer: [UInt8] = []
        var ready: [Readiness] = []
        while answer.isEmpty {
            try poller.wait(timeoutNanoseconds: 120_000_000_000, into: &ready)
            guard let event = ready.first else { return }
            if event.isWritable, sent < output.count,
                case .count(let count) = try socket.write(output, from: sent)
            {
                sent += count
            }
            if sent == output.count {
                try poller.modify(socket.descriptor, token: 0, interest: .read)
            }
            if event.isReadable, try socket.read(into: &answer, limit: 16) == .closed { return }
        }
    }

    /// A connection that is kept.
    func connect() throws -> KeptConnection { try KeptConnection(port: port) }

    /// The head of a bulk request with its body.
    func bulk(_ body: String) -> String {
        "POST /v1/events HTTP/1.1\r\nHost: test\r\nAuthorization: Bearer \(token)\r\n"
            + "Content-Type: application/x-ndjson\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    /// A POST whose connection ends with the answer.
    func post(_ path: String, _ body: String, type: String = "application/json") throws -> String {
        try exchange(postRequest(path, body, type: type))
    }

    func postRequest(_ path: String, _ body: String, type: String = "application/json") -> String {
        "POST \(path) HTTP/1.1\r\nHost: test\r\nConnection: close\r\n"
            + "Authorization: Bearer \(token)\r\nContent-Type: \(type)\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    func get(_ path: String) throws -> String {
        try exchange(
            "GET \(path) HTTP/1.1\r\nHost: test\r\nConnection: close\r\n"
                + "Authorization: Bearer \(token)\r\n\r\n")
    }

    /// One event as a client posts it.
    static func event(_ id: String, notes: String = "[]") -> String {
        "{\"unique_id\":\"\(id)\",\"script_name\":\"s\",\"host_name\":\"h\",\"file_name\":\"f\","
            + "\"start_time\":\"2026-11-24T00:00:00Z\",\"notes\":\(notes)}"
    }
}

/// Sends one request on a connection of its own and returns the whole answer.
func answer(to request: String, at port: UInt16) throws -> String {
    String(decoding: try answer(to: Array(request.utf8), at: port), as: UTF8.self)
}

/// The same in bytes.
func answer(to output: [UInt8], at port: UInt16) throws -> [UInt8] {
    let socket = try StreamSocket.connect(to: try SocketAddress("127.0.0.1:\(port)"))
    let poller = try Poller()
    try poller.register(socket.descriptor, token: 0, interest: [.read, .write])
    var sent = 0
    var answer: [UInt8] = []
    var ready: [Readiness] = []
    while true {
        try poller.wait(timeoutNanoseconds: 120_000_000_000, into: &ready)
        guard let event = ready.first else { return Array("no answer in time".utf8) }
        if event.isWritable, sent < output.count {
            if case .count(let count) = try socket.write(output, from: sent) { sent += count }
            if sent == output.count {
                try poller.modify(socket.descriptor, token: 0, interest: .read)
            }
        }
        guard event.isReadable else { continue }
        if try socket.read(into: &answer) == .closed { return answer }
    }
}

/// A client's connection for more than one request.
final class KeptConnection {
    private let socket: StreamSocket
    private let poller: Poller
    private var input: [UInt8] = []
    private var chunkStart = 0

    init(port: UInt16) throws {
        socket = try StreamSocket.connect(to: try SocketAddress("127.0.0.1:\(port)"))
        poller = try Poller()
        try poller.register(socket.descriptor, token: 0, interest: .write)
        try wait()
        try socket.connectResult()
        try poller.modify(socket.descriptor, token: 0, interest: .read)
    }

    private func wait() throws {
        var ready: [Readiness] = []
        try poller.wait(timeoutNanoseconds: 120_000_000_000, into: &ready)
        guard !ready.isEmpty else { throw SystemError(call: "nothing in time", code: 0) }
    }

    /// Sends what fits the kernel's buffers.
    func send(_ text: String) throws {
        let bytes = Array(text.utf8)
        guard case .count(bytes.count) = try socket.write(bytes) else {
            throw SystemError(call: "the kernel takes less", code: 0)
        }
    }

    /// Sends one request and returns the first bytes of its answer.
    func ask(_ text: String) throws -> String {
        try send(text)
        input = []
        while input.isEmpty {
            try wait()
            guard case .count = try socket.read(into: &input) else { break }
        }
        return String(decoding: input, as: UTF8.self)
    }

    /// All that has come in, once `text` is in it or the connection has ended.
    func read(until text: String) throws -> String {
        let wanted = Array(text.utf8)
        var place = 0
        while true {
            while place + wanted.count <= input.count {
                if input[place..<(place + wanted.count)].elementsEqual(wanted) {
                    return String(decoding: input, as: UTF8.self)
                }
                place += 1
            }
            try wait()
            if try socket.read(into: &input) == .closed {
                return String(decoding: input, as: UTF8.self)
            }
        }
    }

    /// The next chunk of the answer whose head was read with `read(until:)`; waits for it.
    func readChunk() throws -> [UInt8] {
        while true {
            if let head = input.firstRange(of: Array("\r\n\r\n".utf8)), chunkStart == 0 {
                chunkStart = head.upperBound
            }
            let rest = input[chunkStart...]
            if let end = rest.firstIndex(of: 0x0D),
                let size = Int(String(decoding: rest[..<end], as: UTF8.self), radix: 16),
                end + 4 + size <= input.count
            {
                chunkStart = end + 4 + size
                return Array(input[(end + 2)..<(end + 2 + size)])
            }
            try wait()
            guard case .count = try socket.read(into: &input) else { return [] }
        }
    }

    /// Whether an answer has begun to come in.
    func hasAnswer() throws -> Bool {
        _ = try socket.read(into: &input)
        return !input.isEmpty
    }

    /// Reads until there are so many answers, and says how many there are.
    func read(answers: Int) throws -> Int {
        func count() -> Int {
            String(decoding: input, as: UTF8.self).split(separator: "HTTP/1.1 200 OK").count
        }
        while count() < answers {
            try wait()
            guard case .count = try socket.read(into: &input) else { break }
        }
        return count()
    }
}
