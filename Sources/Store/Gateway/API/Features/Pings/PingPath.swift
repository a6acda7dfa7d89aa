import Records

/// The part of a ping's path after the key. Refusals quote none of it, because it may hold a key.
struct PingPath: Equatable, Sendable {
    enum Signal: Equatable, Sendable {
        case start, log, success, failure
        case exit(UInt8)
    }

    let slug: [UInt8]
    let signal: Signal

    /// Reads `KEY/SLUG` or `KEY/SLUG/SIGNAL`, with or without a slash at the end.
    init(_ path: [UInt8]) throws(Refusal) {
        var parts = path.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        if parts.last?.isEmpty == true { parts.removeLast() }
        guard parts.count == 2 || parts.count == 3,
            let signal = parts.count == 2 ? Signal.success : Self.signal(parts[2])
        else {
            throw Refusal(
                .invalidParam,
                "The URL is /ping/KEY/SLUG, and then nothing, /start, /fail, /log or an exit code "
                    + "from /0 to /255.")
        }
        guard (1...Limits.shortStringBytes).contains(parts[1].count),
            parts[1].allSatisfy(Self.isOfSlug)
        else {
            throw Refusal(
                .invalidParam,
                "The slug must be 1 to \(Limits.shortStringBytes) lower-case letters, digits, "
                    + "hyphens and underscores, such as nightly-backup.")
        }
        slug = Array(parts[1])
        self.signal = signal
    }

    private static func signal(_ bytes: ArraySlice<UInt8>) -> Signal? {
        switch String(decoding: bytes, as: UTF8.self) {
        case "start": .start
        case "log": .log
        case "fail": .failure
        case let text: bytes.allSatisfy(isDigit) ? UInt8(text).map(Signal.exit) : nil
        }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    private static func isOfSlug(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte) || isDigit(byte) || "-_".utf8.contains(byte)
    }
}
