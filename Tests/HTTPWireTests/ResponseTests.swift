import Bytes
import Testing

@testable import HTTPWire

@Suite struct ResponseTests {
    private let get = "GET / HTTP/1.1⏎Host: a⏎⏎"
    private let last = "GET / HTTP/1.1⏎Host: a⏎Connection: close⏎⏎"

    /// A connection whose first request, `text`, waits for its answer.
    private func waiting(_ text: String) -> HTTPConnection {
        var connection = HTTPConnection(now: 0)
        let input = wire(text)
        connection.receive(input.span, now: 0)
        #expect(connection.advance(now: 0) == .head)
        connection.admitBody(limit: 100, now: 0)
        #expect(connection.advance(now: 0) == .request)
        return connection
    }

    private func output(_ connection: borrowing HTTPConnection) -> String {
        String(decoding: connection.output.first[connection.output.start...], as: UTF8.self)
    }

    private func chunk(_ text: String, _ connection: inout HTTPConnection) {
        let content = Array(text.utf8)
        connection.writeChunk(content, now: 0)
    }

    private func respond(
        _ status: Int, _ text: String, headOnly: Bool = false,
        headers: [(StaticString, String)] = [], _ connection: inout HTTPConnection
    ) {
        let body = Array(text.utf8)
        connection.respond(
            status: status, contentType: status == 204 ? nil : "text/plain",
            extraHeaders: headers, body: body.span, headOnly: headOnly, now: 0)
    }

    @Test func `a response carries its length and the connection stays`() {
        var connection = waiting(get)
        respond(200, "hello", headers: [("Retry-After", "5")], &connection)
        #expect(
            output(connection)
                == "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nRetry-After: 5\r\n"
                + "Content-Length: 5\r\n\r\nhello")
        #expect(!connection.shouldClose && !connection.shouldEndOutput)
        #expect(connection.advance(now: 0) == .needsBytes)
    }

    @Test func `each answer has the date that the driver set`() {
        var connection = waiting(get)
        connection.date = "Sun, 06 Nov 1994 08:49:37 GMT"
        respond(200, "", &connection)
        let malformed = wire("GET⏎⏎")
        connection.receive(malformed.span, now: 0)
        #expect(connection.advance(now: 0) == .malformed(.requestLine))
        let parts = output(connection).split(
            separator: "\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n")
        #expect(parts.count == 3, "\(output(connection))")
    }

    @Test func `a body is replaced by what it unpacks to, and the next request stands behind it`() {
        for content in ["", "x", String(repeating: "long", count: 100)] {
            for body in ["Content-Length: 3⏎⏎abc", "Transfer-Encoding: chunked⏎⏎3⏎abc⏎0⏎⏎"] {
                var connection = waiting(
                    "POST /a HTTP/1.1⏎Host: a⏎\(body)GET /b HTTP/1.1⏎Host: a⏎⏎")
                connection.replaceBody(connection.bytesBeforeBody + Array(content.utf8))
                #expect(connection.bytes[connection.body].elementsEqual(content.utf8))
                #expect(connection.bytes[connection.head.path].elementsEqual("/a".utf8))
                respond(200, "", &connection)
                #expect(connection.advance(now: 0) == .head)
                #expect(connection.bytes[connection.head.path].elementsEqual("/b".utf8))
            }
        }
    }

    @Test func `only the end of what is whole is told before the connection closes`() {
        for (version, isTold) in [("1.1", true), ("1.0", false)] {
            var connection = waiting("GET / HTTP/\(version)⏎Host: a⏎⏎")
            connection.beginStream(status: 200, contentType: "text/plain", now: 0)
            chunk("half", &connection)
            connection.abortStream(now: 0)
            connection.didWrite(connection.pendingOutput, now: 0)
            #expect(
                connection.shouldClose && connection.shouldEndOutput == isTold, "HTTP/\(version)")
        }
    }

    @Test(arguments: [true, false])
    func `a stream without chunks resets its connection until its last byte is written`(
        isTaken: Bool
    ) {
        var connection = waiting("GET / HTTP/1.0⏎⏎")
        #expect(connection.resetsAtClose == false)
        connection.beginStream(status: 200, contentType: "text/plain", now: 0)
        connection.didWrite(connection.pendingOutput, now: 0)
        #expect(connection.resetsAtClose == true)
        chunk("rest", &connection)
        connection.endStream(now: 0)
        #expect(connection.resetsAtClose == true)
        if isTaken {
            connection.didWrite(connection.pendingOutput, now: 0)
        } else {
            #expect(connection.expire(now: HTTPLimits.writeTime) == .closed)
        }
        #expect(connection.resetsAtClose == !isTaken && connection.shouldEndOutput == isTaken)
    }

    @Test func `the last response says that it is`() {
        var connection = waiting(last)
        respond(404, "x", &connection)
        #expect(output(connection).contains("404 Not Found\r\n"))
        #expect(output(connection).contains("\r\nConnection: close\r\n"))
        #expect(connection.advance(now: 0) == .closed)
        #expect(connection.shouldClose == false)
        connection.didWrite(connection.pendingOutput, now: 0)
        #expect(connection.shouldClose && connection.shouldEndOutput)
    }

    @Test func `an old client that asks to stay is told that it may`() {
        var connection = waiting("GET / HTTP/1.0⏎Connection: keep-alive⏎⏎")
        respond(200, "", &connection)
        #expect(output(connection).contains("\r\nConnection: keep-alive\r\n"))
        var plain = waiting("GET / HTTP/1.0⏎⏎")
        respond(200, "", &plain)
        #expect(output(plain).contains("\r\nConnection: close\r\n"))
    }

    @Test func `HEAD and head-only responses count the body and leave it out`() {
        var head = waiting("HEAD / HTTP/1.1⏎Host: a⏎⏎")
        respond(200, "hello", &head)
        #expect(output(head).hasSuffix("Content-Length: 5\r\n\r\n"))
        var only = waiting(get)
        respond(200, "hello", headOnly: true, &only)
        #expect(output(only).hasSuffix("Content-Length: 5\r\n\r\n"))
        var none = waiting(get)
        respond(204, "", &none)
        #expect(output(none) == "HTTP/1.1 204 No Content\r\n\r\n")
    }

    @Test func `a stream is chunked and the next request follows it`() {
        var connection = waiting(get + "GET /2 HTTP/1.1⏎Host: a⏎⏎")
        connection.beginStream(status: 200, contentType: "application/x-ndjson", now: 0)
        chunk("", &connection)
        chunk("hello", &connection)
        chunk(String(repeating: "x", count: 26), &connection)
        #expect(connection.advance(now: 0) == .needsBytes)
        connection.endStream(now: 0)
        let text = output(connection)
        #expect(
            text == "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n"
                + "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n1a\r\n"
                + String(repeating: "x", count: 26) + "\r\n0\r\n\r\n")
        #expect(connection.advance(now: 0) == .head)
    }

    @Test(arguments: [
        "GET / HTTP/1.1⏎Host: a⏎⏎", "HEAD / HTTP/1.1⏎Host: a⏎⏎", "GET / HTTP/1.0⏎⏎",
        "GET / HTTP/1.0⏎Connection: keep-alive⏎⏎", "GET / HTTP/1.1⏎Host: a⏎Connection: close⏎⏎",
    ])
    func `a stream of known length looks like a whole response`(request: String) {
        var whole = waiting(request)
        respond(200, "hello", &whole)
        var pieces = waiting(request)
        pieces.beginStream(status: 200, contentType: "text/plain", length: 5, now: 0)
        chunk("he", &pieces)
        chunk("llo", &pieces)
        pieces.endStream(now: 0)
        #expect(output(pieces) == output(whole))
        #expect(pieces.advance(now: 0) == whole.advance(now: 0))
    }

    @Test func `an old client's stream ends with the connection`() {
        var connection = waiting("GET / HTTP/1.0⏎Connection: keep-alive⏎⏎")
        connection.beginStream(status: 200, contentType: "text/plain", now: 0)
        chunk("hello", &connection)
        connection.endStream(now: 0)
        #expect(
            output(connection) == "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
                + "Connection: close\r\n\r\nhello")
        #expect(connection.advance(now: 0) == .closed)
    }

    @Test func `the stream of a HEAD request has no chunks`() {
        var connection = waiting("HEAD / HTTP/1.1⏎Host: a⏎⏎")
        connection.beginStream(status: 200, contentType: "text/plain", now: 0)
        chunk("hello", &connection)
        connection.endStream(now: 0)
        #expect(output(connection).hasSuffix("Transfer-Encoding: chunked\r\n\r\n"))
        #expect(connection.advance(now: 0) == .needsBytes)
    }

    @Test func `an aborted stream closes without its last chunk`() {
        var connection = waiting(get)
        connection.beginStream(status: 200, contentType: "text/plain", now: 0)
        chunk("hello", &connection)
        connection.abortStream(now: 0)
        #expect(output(connection).hasSuffix("5\r\nhello\r\n"))
        #expect(connection.advance(now: 0) == .closed)
        connection.didWrite(connection.pendingOutput, now: 0)
        #expect(connection.shouldClose == true)
    }

    @Test func `a request may be answered without its body`() {
        var connection = HTTPConnection(now: 0)
        let input = wire("POST / HTTP/1.1⏎Host: a⏎Content-Length: 5⏎⏎he")
        connection.receive(input.span, now: 0)
        #expect(connection.advance(now: 0) == .head)
        respond(429, "", &connection)
        #expect(output(connection).contains("Connection: close\r\n"))
        #expect(connection.advance(now: 0) == .needsBytes)
        let rest = Array("llo".utf8)
        connection.receive(rest.span, now: 0)
        #expect(connection.advance(now: 0) == .closed)
        var bodiless = HTTPConnection(now: 0)
        let second = wire(get)
        bodiless.receive(second.span, now: 0)
        #expect(bodiless.advance(now: 0) == .head)
        respond(429, "", &bodiless)
        #expect(!output(bodiless).contains("Connection: close\r\n"))
        #expect(bodiless.advance(now: 0) == .needsBytes)
    }

    @Test func `behind a 413 the declared body is drained and then the connection closes`() {
        var exchange = Exchange()
        exchange.receive("POST / HTTP/1.1⏎Host: a⏎Content-Length: 1000000⏎⏎")
        #expect(exchange.trace == ["413"])
        #expect(exchange.connection.shouldEndOutput && !exchange.connection.shouldClose)
        let piece = [UInt8](repeating: 0x78, count: 1_000)
        for _ in 0..<999 { exchange.receive(piece) }
        #expect(exchange.connection.shouldClose == false)
        exchange.receive(piece)
        #expect(exchange.connection.shouldClose == true)
        #expect(exchange.largestBuffer < 200)
    }

    @Test func `no more than the limit is drained`() {
        for head in ["Content-Length: 999999999999", "Transfer-Encoding: chunked"] {
            var exchange = Exchange()
            exchange.receive("POST / HTTP/1.1⏎Host: a⏎\(head)⏎⏎" + "fffff⏎")
            #expect(exchange.trace == ["413"])
            let piece = [UInt8](repeating: 0x78, count: 65_536)
            for _ in 0..<31 { exchange.receive(piece) }
            #expect(exchange.connection.shouldClose == false)
            exchange.receive(piece)
            #expect(exchange.connection.shouldClose == true)
        }
    }

    @Test func `behind a malformed request input is dropped until the peer ends`() {
        var exchange = Exchange()
        exchange.receive("BAD\u{1}⏎⏎")
        #expect(exchange.outputText.contains("\r\nConnection: close\r\n"))
        #expect(exchange.outputText.hasSuffix("\"detail\":\"The method is no token.\"}"))
        exchange.receive(get)
        #expect(exchange.trace == ["400 method"])
        exchange.end()
        #expect(exchange.trace == ["400 method", "closed"])
        #expect(exchange.connection.shouldClose == true)
    }

    @Test(arguments: HTTPDefect.allCases)
    func `every defect is answered with its status and a whole response`(defect: HTTPDefect) {
        var connection = HTTPConnection(now: 0)
        connection.respondToDefect(defect, now: 0)
        let text = output(connection)
        #expect(text.hasPrefix("HTTP/1.1 \(defect.status) "))
        #expect(!text.contains("Unknown"))
        let parts = text.split(separator: "\r\n\r\n", maxSplits: 1)
        #expect(text.contains("Content-Length: \(parts[1].utf8.count)\r\n"))
    }

    @Test func `whoever has shut down its side is still answered`() {
        var connection = waiting(get + "GET /2 HTTP/1.1⏎Host: a⏎⏎")
        connection.receiveEnd()
        #expect(connection.wantsBytes == false)
        respond(200, "1", &connection)
        #expect(!output(connection).contains("Connection: close"))
        #expect(connection.advance(now: 0) == .head)
        connection.admitBody(limit: 0, now: 0)
        #expect(connection.advance(now: 0) == .request)
        respond(200, "2", &connection)
        #expect(output(connection).contains("Connection: close"))
        #expect(connection.advance(now: 0) == .closed)
    }

    @Test func `whoever has shut down its side is asked once whether it is there`() {
        var connection = waiting(get)
        var hasAsked = connection.probeEnd(now: 0)
        #expect(!hasAsked, "it may still send")
        connection.receiveEnd()
        hasAsked = connection.probeEnd(now: 0)
        #expect(hasAsked && output(connection) == "HTTP/1.1 100 Continue\r\n\r\n")
        connection.didWrite(connection.pendingOutput, now: 0)
        hasAsked = connection.probeEnd(now: 0)
        #expect(!hasAsked)
        respond(200, "1", &connection)
        #expect(output(connection).hasPrefix("HTTP/1.1 200 OK"))

        var old = waiting("GET / HTTP/1.0⏎Host: a⏎⏎")
        old.receiveEnd()
        hasAsked = old.probeEnd(now: 0)
        #expect(!hasAsked, "HTTP/1.0 has no interim responses")
    }

    @Test func `later requests wait and reading stops at the limit`() {
        var connection = waiting(get)
        let request = wire(get)
        while connection.wantsBytes { connection.receive(request.span, now: 0) }
        let unread = connection.bytes.count - connection.position
        #expect(unread >= HTTPLimits.pipelinedBytes)
        #expect(unread < HTTPLimits.pipelinedBytes + request.count)
        var answered = 0
        while connection.phase == .response {
            respond(200, "", &connection)
            answered += 1
            if connection.advance(now: 0) == .head {
                connection.admitBody(limit: 0, now: 0)
                _ = connection.advance(now: 0)
            }
        }
        #expect(answered == 1 + unread / request.count)
        #expect(connection.bytes.capacity <= 2 * HTTPLimits.keptCapacity)
    }

    @Test func `a body is handed over, and what stands behind it stays`() {
        let request = wire("POST / HTTP/1.1⏎Host: a⏎Content-Length: 3⏎⏎abc")
        for count in 1...3 {
            var connection = HTTPConnection(now: 0)
            for _ in 0..<count { connection.receive(request.span, now: 0) }
            for _ in 0..<count {
                #expect(connection.advance(now: 0) == .head)
                connection.admitBody(limit: 3, now: 0)
                #expect(connection.advance(now: 0) == .request)
                let (bytes, body) = connection.takeBody()
                #expect(Array(bytes[body]) == Array("abc".utf8))
                respond(200, "", &connection)
            }
            #expect(connection.advance(now: 0) == .needsBytes)
            #expect(connection.isIdle || connection.pendingOutput > 0)
        }
    }

    private func address(_ bytes: [UInt8]) -> Int {
        unsafe bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
    }

    @Test func `a long body is handed over where it stands`() {
        let body = [UInt8](repeating: 0x61, count: 1 << 20)
        var connection = HTTPConnection(now: 0)
        let head = wire("POST / HTTP/1.1⏎Host: a⏎Content-Length: \(body.count)⏎⏎")
        connection.receive(head.span, now: 0)
        #expect(connection.advance(now: 0) == .head)
        connection.admitBody(limit: body.count, now: 0)
        connection.receive(body.span, now: 0)
        #expect(connection.advance(now: 0) == .request)
        let address = address(connection.bytes)
        let taken = connection.takeBody()
        #expect(self.address(taken.bytes) == address)
        #expect(taken.body == head.count..<head.count + body.count)
        #expect(connection.bytes.isEmpty)
    }

    @Test func `no request is begun behind too much output`() {
        var connection = waiting(get + get)
        let body = [UInt8](repeating: 0, count: HTTPLimits.pendingOutputBytes)
        connection.respond(status: 200, contentType: nil, body: body.span, now: 0)
        #expect(connection.advance(now: 0) == .needsBytes)
        #expect(connection.deadline() == HTTPLimits.writeTime)
        connection.didWrite(1_000, now: 0)
        #expect(connection.advance(now: 0) == .head)
    }

    @Test func `output is written in pieces of any size`() {
        var connection = waiting(get)
        connection.beginStream(status: 200, contentType: "text/plain", now: 0)
        var written: [UInt8] = []
        var expected = output(connection)
        for round in 0..<1_000 {
            let text = "line \(round)"
            chunk(text, &connection)
            expected += String(text.utf8.count, radix: 16) + "\r\n" + text + "\r\n"
            let count = min(connection.pendingOutput, round % 29)
            let first = connection.output.start
            written += connection.output.first[first..<(first + count)]
            connection.didWrite(count, now: 0)
        }
        written += connection.output.first[connection.output.start...]
        #expect(String(decoding: written, as: UTF8.self) == expected)
        #expect(connection.output.start <= connection.pendingOutput)
    }

    @Test func `buffers shrink behind a big body`() {
        var exchange = Exchange()
        exchange.bodyLimit = 1_000_000
        exchange.receive("POST / HTTP/1.1⏎Host: a⏎Content-Length: 1000000⏎⏎")
        let piece = [UInt8](repeating: 0x78, count: 10_000)
        for _ in 0..<100 { exchange.receive(piece) }
        #expect(exchange.trace.count == 1)
        #expect(exchange.connection.bytes.capacity <= HTTPLimits.keptCapacity)
        #expect(exchange.connection.output.heldBytes <= HTTPLimits.keptCapacity)
    }

    @Test func `requests that never end with a read do not add up in the buffer`() {
        var exchange = Exchange()
        let request = wire(get)
        exchange.receive(Array(request[..<1]))
        for _ in 0..<5_000 { exchange.receive(Array(request[1...] + request[..<1])) }
        #expect(exchange.trace.count == 5_000)
        #expect(exchange.largestBuffer < 4 * request.count)
    }

    @Test func `chunk framing does not add up in the buffer`() {
        var exchange = Exchange()
        exchange.bodyLimit = 20_000
        exchange.receive("POST / HTTP/1.1⏎Host: a⏎Transfer-Encoding: chunked⏎⏎")
        for _ in 0..<2_000 { exchange.receive("5⏎abcde⏎5⏎fghij⏎") }
        exchange.receive("0⏎⏎")
        #expect(exchange.trace.first?.utf8.count == "POST / []".utf8.count + 20_000)
        #expect(exchange.largestBuffer < 20_200)
    }
}
