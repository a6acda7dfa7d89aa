package import HTTPWire

/// Bounds of the gateway, with what happens at each.
package enum GatewayLimits {
    /// Bytes of a request's body, also after decompression. A longer one is `payload-too-large`.
    package static let bodyBytes = 1_024 * 1_024
    /// Bytes to which a gzip body may expand without a valid bearer token. More is `payload-too-large`.
    package static let unidentifiedBodyBytes = 128 * 1_024
    /// Bytes of an answer that is packed. A shorter one is not.
    package static let compressedResponseBytes = 1_024
    /// Bytes that connections hold above which further answers are not packed: packing needs memory.
    package static let packingBytesHeld = 128 * 1_024 * 1_024
    /// JSON values in a body, or in one event of a bulk body. A body with more is `invalid-encoded-params`:
    /// a megabyte of `0,` would take the time of ten thousand events.
    package static let bodyValues = 40_000
    /// Bytes of one of `filters`: the longest name with its colon, and the longest value that an
    /// event can have. A longer one is `too long`.
    package static let filterBytes = 1_040
    /// Bytes of `search.term`. A longer one is `too long`.
    package static let searchTermBytes = 1_024
    /// Bytes of all filters of a subscription or sink, which every node and gateway keeps in memory.
    /// More is `too long`.
    package static let storedFilterBytes = 4_096
    /// Bytes of a bulk body. A longer one is 413.
    package static let bulkBodyBytes = 16 * 1_024 * 1_024
    /// Bytes that bulk requests hold or have reserved together. Beyond it stalled requests are closed;
    /// when there are none, a new one is `not-ready`, unread.
    package static let bulkBytesHeld = 256 * 1_024 * 1_024
    /// Bytes of rows in one page of a replay.
    package static let pageBytes: UInt32 = 128 * 1_024
    /// Bytes of facts that nodes add up for one answer of a report.
    package static let factBytes: UInt32 = 4 * 1_024 * 1_024
    /// Buckets in the response of a count, and those of all its listed values. More is `invalid-param`,
    /// but plain hours and days then have only `time` and `count`.
    package static let countBuckets: Int = 100_000
    /// Buckets of all values of a count, listed or not. More is `invalid-param`.
    package static let countCells: Int = 500_000
    /// The default for the memory of all searches and counts of a gateway. Beyond it the largest one of
    /// a loop is `not-ready`, or `invalid-param` if it needs that much alone.
    package static let queryBytesHeld: Int = 256 * 1_024 * 1_024
    /// Bytes of output of one connection above which a replay asks for no further page.
    package static let replayOutputBytes = 256 * 1_024
    /// Bytes that connections hold apart from bulk requests: unfinished requests, searches and unread output.
    /// Beyond it the one that holds most is closed, or its search is `not-ready`.
    package static let connectionBytesHeld = 256 * 1_024 * 1_024
    /// Bytes read of one connection at a time, and written of a long response.
    package static let readBytesPerTurn = 64 * 1_024
    /// Bytes of a short request. The rest of a longer one goes through the queue.
    package static let shortRequestBytes = 16 * 1_024
    /// Bytes of a bulk body that are searched for the next event at a time.
    package static let searchedBytes = 4 * 1_024
    /// The part of a turn of the loop for all clients without a good token and the queue together, and
    /// the most for one connection. Then identified clients go on, after the piece that was begun.
    package static let turnNanoseconds: UInt64 = 100_000
    /// The part of a turn for the events of one bulk request. Larger than the others', because the log
    /// takes many events at once for little more than one.
    package static let bulkNanosecondsPerTurn: UInt64 = 1_000_000
    /// Bytes that the kernel keeps of what one client sent. What is more waits with the client.
    package static let receivedBytes = 256 * 1_024
    /// Bytes that the kernel takes of what one client has no room for.
    package static let unsentBytes = 128 * 1_024
    /// Seconds of a limit's rate that may come at once. What goes beyond is `rate-limit-exceeded`.
    package static let burstSeconds = 2
    /// Addresses, and tokens, whose requests are counted. One more takes the place of the one that
    /// is furthest from its limit.
    package static let rateSlots = 32_768
    /// E-mail addresses, and addresses, whose failed logins are counted. One more takes the place of
    /// the one with the fewest.
    package static let loginSlots = 16_384
    /// Hosts whose times seem to be of another zone. One more takes the place of the one with the
    /// fewest such posts.
    package static let hostSlots = 4_096
    /// Bytes of lines that wait for the access log. One more is dropped, and counted.
    package static let accessLogBytes = 1_024 * 1_024
    /// Bytes at the end of a ping's body that are stored. The rest is left out.
    package static let pingOutputBytes: Int = 8 * 1_024
    /// Bytes of earlier notes that a ping keeps in its run. Older ones stay in earlier revisions.
    package static let pingNotesBytes: Int = 15 * 1_024
    /// Days for which a ping without `rid` finds an open run. A later end is a run of its own.
    package static let pingOpenDays: Int = 35
    /// Hours for which it finds an open run behind a newer one. An older one is taken to have crashed.
    package static let pingOverlapHours: Int = 12
    /// Attempts to store a ping while others change its run. Then it is `not-ready`.
    package static let pingAttempts: Int = 64
    /// Bytes of a request id that is taken over. A longer one is replaced.
    package static let requestIDBytes = 128
}

/// How a gateway judges.
package struct GatewaySettings: Sendable {
    /// Where users without a record go to register; told with `client-required`.
    package var clientRegistrationURL: String?
    /// Where people reach the web console, for links in mail: ends with a slash.
    package var consoleURL: String?
    /// The application that users log in to at `consoleURL`.
    package var consoleApplication: String?
    /// The program's version, for the API description.
    package var version = ""
    /// A part of the cluster's id, for cursors.
    package var clusterTag: UInt64 = 0
    /// The value of the header `Daybook-Log`: the cluster's public name, which a restore changes.
    package var logName: String = ""
    /// How long a request waits for a leader and a majority before it is `not-ready`.
    package var requestDeadlineNanoseconds: UInt64 = 5_000_000_000
    /// Seconds in `Retry-After`.
    package var retryAfterSeconds = 1
    /// Requests a second of one address, and of one token; nil for any number. Processes of this
    /// machine are not limited.
    package var requestsPerSecondPerAddress: Int? = 2_000
    package var requestsPerSecondPerToken: Int? = 5_000
    /// Proxies whose `X-Forwarded-For` is trusted.
    package var trustedProxies: [AddressBlock] = []
    /// Origins whose pages may read answers, as browsers write them.
    package var allowedOrigins: [String] = []
    /// Whether the tree over all events is for everybody. Its leaves tell when each event was recorded.
    package var publishesTree = false

    package init() {}
}
