import Linux

enum Mode: String {
    case single
    case bulk
    case replay
}

/// Wrong arguments; the text says which.
struct UsageError: Error, CustomStringConvertible {
    let description: String
}

/// The command line: `bench --to HOST:PORT --token-file FILE --mode single|bulk|replay
/// [--clients N] [--seconds S] [--warm-up S] [--batch EVENTS] [--wire http|redis|redis-lua|nats|postgresql]
/// [--fields NAMES] [--pause MILLISECONDS] [--grows 0|1]`.
struct Options {
    let address: SocketAddress
    let mode: Mode
    let clients: Int
    let windowNanoseconds: UInt64
    let warmUpNanoseconds: UInt64
    /// Between a response and the next request; only for one client.
    let pauseNanoseconds: UInt64
    /// Whether others post during a replay.
    let grows: Bool
    let wire: Wire
    let host: String
    let token: String
    let batch: Int
    /// The parameter `fields` of a replay; empty for whole rows.
    let fields: String

    init(_ arguments: [String]) throws {
        var values = [
            "--clients": "1", "--seconds": "5", "--warm-up": "1", "--batch": "1000",
            "--mode": "single", "--to": "", "--token-file": "",
            "--wire": "http", "--fields": "", "--pause": "0", "--grows": "0",
        ]
        guard arguments.count.isMultiple(of: 2) else {
            throw UsageError(description: "an option without a value")
        }
        for position in stride(from: 0, to: arguments.count, by: 2) {
            guard values.updateValue(arguments[position + 1], forKey: arguments[position]) != nil
            else { throw UsageError(description: "unknown option \(arguments[position])") }
        }
        func number(_ name: String, _ range: ClosedRange<Int>) throws -> Int {
            guard let number = Int(values[name] ?? ""), range.contains(number) else {
                throw UsageError(description: "\(name): a number in \(range)")
            }
            return number
        }
        guard let mode = Mode(rawValue: values["--mode"] ?? "") else {
            throw UsageError(description: "--mode: single, bulk or replay")
        }
        guard let wire = Wire(rawValue: values["--wire"] ?? "") else {
            throw UsageError(description: "--wire: http, redis, redis-lua, nats or postgresql")
        }
        self.mode = mode
        self.wire = wire
        clients = try number("--clients", 1...4_096)
        windowNanoseconds = UInt64(try number("--seconds", 1...3_600)) * 1_000_000_000
        warmUpNanoseconds = UInt64(try number("--warm-up", 0...600)) * 1_000_000_000
        pauseNanoseconds = UInt64(try number("--pause", 0...(clients == 1 ? 1_000 : 0))) * 1_000_000
        grows = try number("--grows", 0...1) == 1
        host = values["--to"] ?? ""
        fields = values["--fields"] ?? ""
        address = try SocketAddress(host)
        let file = values["--token-file"] ?? ""
        let secret = wire == .http ? try SmallFile.read(file, limit: 4_096) : []
        token = String(decoding: secret.filter { $0 > 32 }, as: UTF8.self)
        batch = mode == .bulk ? try number("--batch", 1...20_000) : 1
    }

    /// What connection `number` sends again and again.
    func request(_ number: Int) -> RequestTemplate {
        guard wire == .http else { return wire.request(mode, eventCount: batch, from: number) }
        return switch mode {
        case .single: .single(host: host, token: token)
        case .bulk: .bulk(host: host, token: token, eventCount: batch)
        case .replay: .replay(host: host, token: token, fields: fields)
        }
    }

    var reader: any AnswerReader {
        wire == .http
            ? ResponseReader(countsSuccesses: mode == .bulk)
            : PeerReader(wire, isReplay: mode == .replay)
    }
}
