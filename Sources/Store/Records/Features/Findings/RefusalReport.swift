package import Bytes

/// The program behind a post.
package enum PostSender: Hashable, Sendable {
    case token(TokenID)
    /// A web application posts with the sessions of many users.
    case sessions(application: String)
    /// It has no token that the store knows.
    case address(String)

    /// The addresses beyond a limit, together.
    package static let otherAddresses: PostSender = .address("others")

    package var isKnown: Bool { if case .address = self { false } else { true } }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .token(TokenID(try cursor.integer(bytes)))
        case 2: self = .sessions(application: try cursor.text(bytes))
        case 3: self = .address(try cursor.text(bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .token(let id):
            bytes.append(1)
            bytes.append(littleEndian: id.value)
        case .sessions(let application):
            bytes.append(2)
            bytes.append(counted: application)
        case .address(let address):
            bytes.append(3)
            bytes.append(counted: address)
        }
    }
}

/// Refused posts of one sender. It has nothing that was sent.
package struct RefusedPostCount: Equatable, Sendable {
    /// A pause of this length ends a spell of refusals.
    private static let spellPauseMicroseconds: UInt = 1_800_000_000

    package var sender: PostSender
    package var posts: UInt64 = 1
    /// Those of them that were bulk posts of which other events were recorded.
    package var partialPosts: UInt64 = 0
    package var firstAt: Timestamp
    package var lastAt: Timestamp
    /// Of the last post.
    package var reason: String
    /// A digest of the last post's address and script, if a good token is all that it lacked; else 0.
    package var job: UInt64 = 0

    package init(_ sender: PostSender, reason: String, at time: Timestamp) {
        self.sender = sender
        self.reason = reason.cut(toBytes: MailReport.reasonBytes)
        (firstAt, lastAt) = (time, time)
    }

    /// Whether `next` begins another spell. The clock may have been set back in between.
    package func pauses(before next: RefusedPostCount) -> Bool {
        lastAt.microseconds(until: next.firstAt).magnitude >= Self.spellPauseMicroseconds
    }

    /// Adds a count that arrived later. Those of different gateways may overlap in time.
    package mutating func add(_ next: RefusedPostCount) {
        posts &+= next.posts
        partialPosts &+= next.partialPosts
        guard next.lastAt >= lastAt || pauses(before: next) else { return }
        (lastAt, reason, job) = (next.lastAt, next.reason, next.job)
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start: Int = cursor.offset
        sender = try PostSender(&cursor, bytes)
        posts = try cursor.integer(bytes)
        partialPosts = try cursor.integer(bytes)
        guard let first = try cursor.optionalTime(bytes), let last = try cursor.optionalTime(bytes)
        else { throw ByteDefect(offset: start) }
        (firstAt, lastAt) = (first, last)
        reason = try cursor.text(bytes)
        job = try cursor.integer(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        sender.append(to: &bytes)
        bytes.append(littleEndian: posts)
        bytes.append(littleEndian: partialPosts)
        bytes.append(optional: firstAt)
        bytes.append(optional: lastAt)
        bytes.append(counted: reason)
        bytes.append(littleEndian: job)
    }
}

/// What a gateway has counted since its last report. From `LogRules.v9` on.
package struct RefusalReport: Equatable, Sendable {
    /// A job that was refused for its token has posted with a good one.
    package struct AcceptedJob: Equatable, Sendable {
        package let job: UInt64
        package let time: Timestamp

        package init(_ job: UInt64, at time: Timestamp) { (self.job, self.time) = (job, time) }
    }

    /// Counts of known senders, and accepted jobs. Further ones are dropped.
    package static let knownLimit: Int = 100
    /// Counts of addresses. Further ones are summed up as `PostSender.otherAddresses`.
    package static let addressLimit: Int = 8

    /// Random. A report is repeated until the directory shows it, and counts once.
    package var id: UInt64 = 0
    package private(set) var counts: [RefusedPostCount] = []
    package private(set) var acceptedJobs: [AcceptedJob] = []

    package init() {}

    package var isEmpty: Bool { counts.isEmpty && acceptedJobs.isEmpty }

    package mutating func add(_ count: RefusedPostCount) {
        var count: RefusedPostCount = count
        if let offset = counts.lastIndex(where: { $0.sender == count.sender }),
            count.sender == .otherAddresses || !counts[offset].pauses(before: count)
        {
            return counts[offset].add(count)
        }
        let alike: Int = counts.count { $0.sender.isKnown == count.sender.isKnown }
        if count.sender.isKnown {
            if alike < Self.knownLimit { counts.append(count) }
        } else if alike < Self.addressLimit || count.sender == .otherAddresses {
            counts.append(count)
        } else {
            (count.sender, count.job) = (.otherAddresses, 0)
            add(count)
        }
    }

    package mutating func add(_ accepted: AcceptedJob) {
        acceptedJobs.removeAll { $0.job == accepted.job }
        if acceptedJobs.count < Self.knownLimit { acceptedJobs.append(accepted) }
    }

    package mutating func add(_ other: RefusalReport) {
        for count in other.counts { add(count) }
        for accepted in other.acceptedJobs { add(accepted) }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        id = try cursor.integer(bytes)
        counts = try cursor.list(
            bytes, limit: Self.knownLimit + Self.addressLimit + 1, RefusedPostCount.init)
        acceptedJobs = try cursor.list(bytes, limit: Self.knownLimit) {
            cursor, bytes throws(ByteDefect) in
            let job: UInt64 = try cursor.integer(bytes)
            return AcceptedJob(job, at: Timestamp(microseconds: try cursor.integer(bytes)))
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: id)
        bytes.append(littleEndian: UInt32(counts.count))
        for count in counts { count.append(to: &bytes) }
        bytes.append(littleEndian: UInt32(acceptedJobs.count))
        for accepted in acceptedJobs {
            bytes.append(littleEndian: accepted.job)
            bytes.append(littleEndian: accepted.time.microseconds)
        }
    }
}
