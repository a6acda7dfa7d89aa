/// An HTTP response whose body arrives as it is read. Releasing it ends the transfer.
final class Response {
    /// A longer line, or a longer body that is read whole, is an error.
    static let byteLimit: Int = 64 << 20

    let code: Int
    /// The names are in lower case.
    let headers: [String: String]
    /// Returns the next part of the body, or nil at its end. Throws if the body breaks off.
    private let read: () async throws -> [UInt8]?
    private let cancel: () -> Void
    private var splitter: LineSplitter = .init()

    init(
        code: Int, headers: [String: String], read: @escaping () async throws -> [UInt8]?,
        cancel: @escaping () -> Void
    ) {
        self.code = code
        self.headers = headers
        self.read = read
        self.cancel = cancel
    }

    deinit { cancel() }

    var retryAfter: Duration? {
        headers["retry-after"].flatMap { UInt16($0) }.map { .seconds(min($0, 60)) }
    }

    func body() async throws -> [UInt8] {
        var body: [UInt8] = []
        while let part = try await read() {
            body += part
            guard body.count <= Self.byteLimit else { throw DaybookError.unexpected("too long") }
        }
        return body
    }

    func json() async throws -> JSONValue {
        var bytes = try await body()
        // The parser would copy a large page to trim this line feed.
        if bytes.last == 0x0A { bytes.removeLast() }
        return try Self.parse(bytes)
    }

    /// The JSON lines that have arrived since the last call, which may be none; nil at the end.
    func rows() async throws -> [JSONValue]? {
        guard let part = try await read() else {
            guard splitter.rest.isEmpty else { throw DaybookError.unexpected("a line is cut off") }
            return nil
        }
        guard splitter.rest.count <= Self.byteLimit else {
            throw DaybookError.unexpected("too long")
        }
        return try splitter.lines(adding: part).map(Self.parse)
    }

    /// Throws the server's error, unless this is a successful response of Daybook.
    func check() async throws {
        if code == 200, headers["daybook-log"] != nil { return }
        guard code != 200 else { throw DaybookError.unexpected("it is not from Daybook") }
        let log = headers["daybook-log"]
        var error = DaybookError(
            code: code, body: JSONValue(bytes: try await body()), isFromProxy: log == nil)
        error.log = log
        error.retryAfter = retryAfter
        throw error
    }

    private static func parse(_ bytes: [UInt8]) throws -> JSONValue {
        guard let value = JSONValue(bytes: bytes) else { throw DaybookError.unexpected("not JSON") }
        return value
    }
}

/// Cuts a stream into lines, and drops the empty ones, which keep a connection alive.
struct LineSplitter {
    /// The bytes after the last line feed.
    private(set) var rest: [UInt8] = []

    mutating func lines(adding part: [UInt8]) -> [[UInt8]] {
        guard let end = part.lastIndex(of: 0x0A) else {
            rest += part
            return []
        }
        defer { rest = Array(part[(end + 1)...]) }
        return (rest + part[..<end]).split(separator: 0x0A).map(Array.init)
    }
}
