package import Diagnosis
import Ledger
package import Records

/// Brings the refused posts of a gateway's loops into the directory's `RefusalBook`.
///
/// 1. Counts wait for the next round of a `RefusalPace`, so that a flood adds few entries. Only a known
///    sender that begins to fail is reported at once.
/// 2. One report is under way at a time. It is repeated until the directory shows it.
/// 3. Findings go by the book as it will be with these counts, so the pauses delay none.
package struct RefusedPostReporter: Sendable {
    private static let repeatNanoseconds: UInt64 = 1_000_000_000

    private var waiting: RefusalReport = .init()
    private var sent: (report: RefusalReport, at: Instant)?
    /// That of the directory which showed the last report. A loop with an older one sends nothing.
    private var confirmedVersion: UInt64 = 0
    private var pace: RefusalPace = .init()
    /// Takes the place of the directory's until the log's rules have one.
    private var unrecordedBook: RefusalBook = .init()

    package init() {}

    /// Whether all counts are in the book.
    package var isIdle: Bool { waiting.isEmpty && sent == nil }

    /// Takes over what one loop has counted, and tells it which jobs would end a finding.
    package mutating func collect(
        _ posts: inout RefusedPosts, at time: Timestamp, _ state: GatewayState
    ) {
        waiting.add(posts.report)
        posts.report = RefusalReport()
        posts.awaitedJobs = book(at: time, state).rows
            .filter { $0.total.job != 0 && $0.isFailing(at: time) }.map(\.total.job)
    }

    /// The report to send now, and the senders that begin to fail with it. `isLast`: the gateway stops.
    package mutating func advance(
        at time: Moment, isLast: Bool, seed: @autoclosure () -> UInt64, _ state: GatewayState
    ) -> (report: RefusalReport?, begun: [FailingSenderView]) {
        guard let directory = state.directory, directory.version >= confirmedVersion else {
            return (nil, [])
        }
        if let (report, sentAt) = sent {
            guard directory.refusals.has(report) else {
                guard time.now.nanoseconds(since: sentAt) >= Self.repeatNanoseconds else {
                    return (nil, [])
                }
                sent = (report, time.now)
                return (report, [])
            }
            (sent, confirmedVersion) = (nil, directory.version)
        }
        let begun: [FailingSenderView] = waiting.isEmpty ? [] : beginning(at: time.wall, state)
        let isUrgent: Bool = isLast || begun.contains { $0.address == nil }
        guard pace.takeRound(hasCounts: !waiting.isEmpty, isUrgent: isUrgent, now: time.now) else {
            return (nil, [])
        }
        var report: RefusalReport = waiting
        (report.id, waiting) = (seed(), RefusalReport())
        guard state.logRules.recordsRefusedPosts else {
            unrecordedBook.apply(report, at: time.wall)
            return (nil, begun)
        }
        sent = (report, time.now)
        return (report, begun)
    }

    /// The senders that are failing, the earliest first.
    package func failingSenders(at time: Timestamp, _ state: GatewayState) -> [FailingSenderView] {
        book(at: time, state).rows.filter { $0.isFailing(at: time) }
            .compactMap { Self.view($0, state) }
    }

    private func recordedBook(_ state: GatewayState) -> RefusalBook {
        state.logRules.recordsRefusedPosts
            ? state.directory?.refusals ?? RefusalBook() : unrecordedBook
    }

    private func book(at time: Timestamp, _ state: GatewayState) -> RefusalBook {
        var book: RefusalBook = recordedBook(state)
        if let sent { book.apply(sent.report, at: time) }
        if !waiting.isEmpty { book.apply(waiting, at: time) }
        return book
    }

    private func beginning(at time: Timestamp, _ state: GatewayState) -> [FailingSenderView] {
        let failing: [RefusalRow] = recordedBook(state).rows.filter { $0.isFailing(at: time) }
        let known: Set<PostSender> = Set(failing.map(\.total.sender))
        return book(at: time, state).rows
            .filter { $0.isFailing(at: time) && !known.contains($0.total.sender) }
            .compactMap { Self.view($0, state) }
    }

    /// nil for a token that was revoked after its last post.
    private static func view(_ row: RefusalRow, _ state: GatewayState) -> FailingSenderView? {
        let total: RefusedPostCount = row.total
        var view = FailingSenderView()
        switch total.sender {
        case .address(let address): view.address = address
        case .sessions(let application): view.application = application
        case .token(let id):
            guard let token = state.directory?.token(id),
                token.revokedAt ?? total.lastAt <= total.lastAt
                    // A revocation has the log's time, so while that is ahead only the reason tells.
                    || state.directory?.clockReading != nil
                        && total.reason == Refusal(.invalidToken).lossReason
            else { return nil }
            (view.token, view.tokenName) = (id.description, token.name)
            view.application = token.application
        }
        (view.count, view.lastReason) = (total.posts, total.reason)
        (view.firstAt, view.lastAt) = (total.firstAt, total.lastAt)
        view.reportedUntil = total.lastAt.advanced(byMicroseconds: Int(row.reportedMicroseconds))
        return view
    }
}
