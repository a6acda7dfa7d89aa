internal import CCurl

/// The state of one transfer, which libcurl's callbacks change.
final class CurlTransfer {
    /// Bytes of HTTP heads or SMTP replies in one transfer; more is an error.
    static let lineBytesLimit: Int = 64 * 1_024

    /// The server's response lines, without line ends.
    private(set) var lines: [String] = []
    private(set) var body: [UInt8] = []
    private(set) var isBodyOverLimit: Bool = false
    private(set) var wasSent: Bool = false
    /// Why a callback ended the transfer.
    private(set) var abort: CurlError?

    /// Asked before the request is sent; set only while libcurl runs.
    var shouldSend: (([String]) -> Bool)?
    /// A mail, which libcurl reads in parts.
    var upload: [UInt8] = []
    /// Bytes of an HTTP body, which libcurl reads by itself.
    var postedBytes: Int?
    var bodyLimit: Int = 0
    /// Asked for each line before libcurl acts on it; false ends the transfer.
    var acceptsLine: ([UInt8]) -> Bool = { _ in true }
    /// Whether a line that follows the whole request settles it. Little time is left after that.
    var isFinalLine: (String) -> Bool = { _ in false }

    private static let farewellNanoseconds: UInt64 = 1_000_000_000

    private let timeouts: CurlTimeouts
    private var deadline: UInt64
    private var isReady: Bool = false
    private var lineBytes: Int = 0
    private var uploadOffset: Int = 0

    init(_ timeouts: CurlTimeouts) {
        self.timeouts = timeouts
        deadline = Clock.monotonicNanoseconds() + timeouts.sendNanoseconds
    }

    /// An error that names the step that timed out.
    var timeoutError: CurlError {
        let missing: String = wasSent ? "answer" : isReady ? "chance to send" : "connection"
        return CurlError("no \(missing) in time", kind: .timedOut)
    }

    /// The result of a `daybook_curl_callback`.
    func handle(_ event: Int, _ buffer: UnsafeMutableRawBufferPointer, count: Int) -> Int {
        switch event {
        case Int(DAYBOOK_CURL_READY): return ready()
        case Int(DAYBOOK_CURL_LINE): return add(line: unsafe [UInt8](buffer))
        case Int(DAYBOOK_CURL_BODY): return add(body: unsafe [UInt8](buffer))
        case Int(DAYBOOK_CURL_UPLOAD):
            let part: ArraySlice<UInt8> = upload[uploadOffset...].prefix(count)
            unsafe buffer.copyBytes(from: part)
            uploadOffset += part.count
            if part.isEmpty { markSent() }
            return part.count
        default:
            if isReady, let postedBytes, count >= postedBytes { markSent() }
            return Clock.monotonicNanoseconds() < deadline ? 0 : stop(timeoutError)
        }
    }

    /// Also called when libcurl repeats a request because a kept connection was closed.
    private func ready() -> Int {
        isReady = true
        guard shouldSend?(lines) ?? false else {
            return stop(CurlError("the request was withdrawn", kind: .withdrawn))
        }
        return 0
    }

    private func add(line bytes: [UInt8]) -> Int {
        lineBytes += bytes.count
        guard lineBytes <= Self.lineBytesLimit else {
            return stop(CurlError("more than \(Self.lineBytesLimit) bytes of headers or replies"))
        }
        var content: ArraySlice<UInt8> = bytes[...]
        while content.last == 0x0A || content.last == 0x0D { content.removeLast() }
        let line = String(decoding: content, as: UTF8.self)
        lines.append(line)
        let isAccepted: Bool = acceptsLine(bytes)
        if !isAccepted || wasSent && isFinalLine(line) {
            deadline = min(deadline, Clock.monotonicNanoseconds() + Self.farewellNanoseconds)
        }
        return isAccepted ? 0 : stop(CurlError("the request was withdrawn", kind: .withdrawn))
    }

    private func add(body bytes: [UInt8]) -> Int {
        let room: Int = bodyLimit - body.count
        body.append(contentsOf: bytes.prefix(room))
        guard bytes.count > room else { return 0 }
        isBodyOverLimit = true
        return -1
    }

    func markSent() {
        guard !wasSent else { return }
        wasSent = true
        deadline = Clock.monotonicNanoseconds() + timeouts.responseNanoseconds
    }

    private func stop(_ error: CurlError) -> Int {
        if abort == nil { abort = error }
        return -1
    }
}
