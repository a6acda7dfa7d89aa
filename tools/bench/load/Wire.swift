/// The protocols of the systems that `tools/bench/peers` compares. What they need beforehand (a stream,
/// a table) is there already.
enum Wire: String {
    case http
    case redis
    /// Redis with the function of `peer_post.lua`, which does the work of a post.
    case redisLua = "redis-lua"
    case nats
    case postgresql

    private static let event = RequestTemplate.eventText
    private static let byteCount = RequestTemplate.eventBytes
    private static let identifier = String(repeating: "0", count: 32)
    /// The token that `peer_servers.py` gives to Redis.
    private static let redisToken: String = "bench"
    /// Rows of one transaction in bulk.
    private static let rows = 100
    /// Redis takes less processor time in pages than for one large reply.
    static let pageEvents: Int = 1_000

    /// The request that connection `number` sends first; nil: nothing.
    func greeting(of number: Int) -> RequestTemplate? {
        switch self {
        case .http: return nil
        case .redis, .redisLua: return RequestTemplate(Array("PING\r\n".utf8))
        case .nats:
            let text =
                "CONNECT {\"verbose\": false, \"headers\": true}\r\nSUB _I.\(number) 1\r\n"
                + "SUB _D.\(number) 2\r\nPING\r\n"
            return RequestTemplate(Array(text.utf8))
        case .postgresql:
            let version: [UInt8] = [0, 3, 0, 0]
            let parameters = Array("user\0bench\0database\0bench\0\0".utf8)
            return RequestTemplate(Self.message(version + parameters))
        }
    }

    /// Stores events durably on two of three nodes, or reads all of them.
    func request(_ mode: Mode, eventCount: Int, from number: Int) -> RequestTemplate {
        if mode == .replay { return replay(from: number) }
        switch self {
        case .http: preconditionFailure("requests of HTTP are made elsewhere")
        case .redis:
            let add = Self.command(["XADD", "events", "*", "event", Self.event])
            let text = String(repeating: add, count: eventCount) + Self.command(["WAIT", "1", "0"])
            return RequestTemplate(
                Array(text.utf8), eventCount: eventCount, partCount: eventCount + 1)
        case .redisLua:
            let events = [String](repeating: Self.event, count: eventCount)
            let text =
                Self.command(["FCALL", "post", "0", Self.redisToken] + events)
                + Self.command(["WAIT", "1", "0"])
            return RequestTemplate(Array(text.utf8), eventCount: eventCount, partCount: 2)
        case .nats:
            let headers = "NATS/1.0\r\nNats-Msg-Id: \(Self.identifier)\r\n\r\n"
            let sizes = "\(headers.utf8.count) \(headers.utf8.count + Self.byteCount)"
            let publish = "HPUB events _I.\(number) \(sizes)\r\n\(headers)\(Self.event)\r\n"
            return RequestTemplate(
                Array(String(repeating: publish, count: eventCount).utf8), eventCount: eventCount,
                partCount: eventCount)
        case .postgresql:
            let row = "('\(Self.identifier)','\(Self.event)')"
            var bytes: [UInt8] = []
            var (left, parts) = (eventCount, 0)
            while left > 0 {
                let values = [String](repeating: row, count: min(left, Self.rows))
                bytes += Self.query(
                    "INSERT INTO events (id, event) VALUES " + values.joined(separator: ","))
                left -= values.count
                parts += 1
            }
            return RequestTemplate(bytes, eventCount: eventCount, partCount: parts)
        }
    }

    private func replay(from number: Int) -> RequestTemplate {
        switch self {
        case .http: preconditionFailure("requests of HTTP are made elsewhere")
        case .redis, .redisLua: return Self.redisPage(from: "-")
        case .nats:
            let consumer =
                "{\"stream_name\": \"EVENTS\", \"config\": {\"deliver_subject\": \"_D.\(number)\", "
                + "\"deliver_policy\": \"all\", \"ack_policy\": \"none\", \"num_replicas\": 1}}"
            let text =
                "PUB $JS.API.CONSUMER.CREATE.EVENTS _I.\(number) \(consumer.utf8.count)\r\n"
                + "\(consumer)\r\n"
            return RequestTemplate(Array(text.utf8))
        case .postgresql:
            return RequestTemplate(
                Self.query("COPY (SELECT event FROM events ORDER BY number) TO STDOUT"))
        }
    }

    static func redisPage(from start: String) -> RequestTemplate {
        RequestTemplate(
            Array(command(["XRANGE", "events", start, "+", "COUNT", "\(pageEvents)"]).utf8))
    }

    /// A command of Redis with its arguments.
    private static func command(_ parts: [String]) -> String {
        "*\(parts.count)\r\n" + parts.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
    }

    /// A simple query of PostgreSQL: one transaction.
    private static func query(_ text: String) -> [UInt8] { [81] + message(Array(text.utf8) + [0]) }

    /// Bytes behind their length, which counts itself.
    private static func message(_ bytes: [UInt8]) -> [UInt8] {
        let count = UInt32(bytes.count + 4)
        return (0..<4).map { UInt8(truncatingIfNeeded: count >> (24 - 8 * $0)) } + bytes
    }
}
