import Bytes
import JSON
import PeerWire
import Records
import Testing

@testable import ClusterClient
@testable import Delivery
@testable import Ledger

/// Gateways that deliver, a log that they report to, and one clock that the test moves.
private struct Post {
    private static let rules = "from = Daybook <a@b.c>\nalert = notes contains \"x\" -> d@e.f"

    var directory = Directory()
    var desks: [MailScheduler]
    var now = Instant(nanoseconds: 100_000_000_000)
    /// Of the leader, ahead of the gateways' by so much.
    var aheadMicroseconds = 0
    /// Attempts that are under way, by desk.
    var attempts: [(desk: Int, attempt: MailScheduler.Attempt)] = []
    /// When the leader last granted the lease.
    private var renewedAt: Instant = .zero

    init(desks count: UInt64 = 2) throws {
        desks = (1...count).map {
            MailScheduler(gateway: Identifier(high: $0, low: $0), delivers: true)
        }
        try make(.rules(Self.rules))
    }

    var wall: Timestamp { Timestamp(microseconds: Int64(now.nanoseconds / 1_000)) }
    var leaderWall: Timestamp { wall.advanced(byMicroseconds: aheadMicroseconds) }

    mutating func make(_ change: MailChange) throws {
        let fits = directory.apply(.directory(.mail(change)), at: leaderWall)
        try #require(fits, "\(change)")
    }

    mutating func owe(_ user: UInt64 = 1) throws {
        try make(
            .owe([MailOrder(recipient: "u\(user)@b.c", subject: .welcome(UserID(user)))]))
    }

    /// One turn of the desks with these numbers; what they report is in the log at once, unless it
    /// is lost. A claim, its grant and the first attempt take three passes.
    mutating func turn(_ numbers: [Int], loses: Bool = false) throws {
        if let lease = directory.lease(of: .mail), lease.until != .absent,
            now.nanoseconds(since: renewedAt) >= LeaseTerm.mailNanoseconds
        {
            log(lease.change(.release, by: lease.holder))
        }
        for _ in 1...3 {
            for number in numbers {
                desks[number].advance(directory.mail, now: now, wall: wall)
                attempts += desks[number].attempts.map { (number, $0) }
                desks[number].attempts.removeAll()
                if !loses { try receive(desks[number].reports, from: number) }
                (desks[number].reports, desks[number].leaseRequests) = ([], [])
            }
        }
    }

    /// The leader logs the reports, and then decides the desk's lease requests.
    private mutating func receive(_ reports: [MailReport], from number: Int) throws {
        let news = reports.filter { directory.mail.isNews($0, at: leaderWall) }
        if !news.isEmpty { try make(.reports(news)) }
        for request in desks[number].leaseRequests {
            let change = request.change
            log(change)
            guard change.action == .hold, directory.lease(of: .mail)?.holder == change.holder else {
                continue
            }
            renewedAt = now
            desks[number].receive(LeaseGrant(for: request))
        }
    }

    private mutating func log(_ change: LeaseChange) {
        guard directory.isNews(change, at: leaderWall) else { return }
        _ = directory.apply(.directory(.leases([change])), at: leaderWall)
    }

    /// Ends a desk, and returns whether the lease is free afterwards.
    mutating func leave(_ number: Int) throws -> Bool {
        let outcomes = desks[number].leave(at: now)
        try receive(outcomes, from: number)
        return directory.lease(of: .mail)?.until == .absent
    }

    mutating func pass(seconds: Double) {
        now = now.advanced(byNanoseconds: UInt64(seconds * 1_000_000_000))
    }

    /// Ends the oldest attempt.
    mutating func finish(failure: String?, _ kind: MailFailure.Kind = .passing) throws {
        let (desk, attempt) = attempts.removeFirst()
        desks[desk].finished(attempt, failure: failure.map { MailFailure(kind, $0) })
        try turn([desk])
    }
}

@Suite struct MailSchedulerTests {
    @Test func `mail that was withdrawn is not shown as retrying`() throws {
        var post = try Post()
        try post.owe()
        try post.make(.reports([.overdue(1)]))
        var book = post.directory.mail
        let stored = try #require(book.notifications.first)
        #expect(book.shown(stored).state == .retrying)
        book.restart()
        #expect(book.shown(stored).state == .givenUp)
    }

    @Test func `mail is claimed, tried and reported, and the answer waits until then`() throws {
        var post = try Post()
        try post.owe()
        let owed = MailScheduler.undelivered(
            for: UserID(1), since: post.wall, in: post.directory.mail)
        #expect(owed == [1])
        let answer = CommandReply.Outcome.done(.user(UserID(1)))
        post.desks[1].wait(
            for: owed, .command(answer), exchange: ExchangeID(7), item: 0, now: post.now)
        try post.turn([0, 1])
        #expect(post.attempts.map(\.desk) == [0])
        #expect(post.desks[1].settled.isEmpty)
        try post.finish(failure: nil)
        try post.turn([1])
        #expect(post.directory.mail.owed.isEmpty)
        #expect(post.desks[1].settled.map(\.isLate) == [false])
        #expect(post.desks[1].settled.map(\.wait.exchange) == [ExchangeID(7)])
        #expect(post.directory.mail.notifications.isEmpty)
    }

    @Test func `a turn in which nothing changed reads no owed mail`() throws {
        var post = try Post()
        for user in 1...200 as ClosedRange<UInt64> { try post.owe(user) }
        try post.make(.reports((1...200).map { .failed($0, attempt: 1, reason: "down") }))
        for _ in 0..<40 {
            try post.turn([0])
            post.pass(seconds: 0.1)
        }
        #expect(post.desks[0].dueMail.visitCount == 200 && post.attempts.isEmpty)
        post.pass(seconds: 1)
        try post.turn([0])
        #expect(post.attempts.count == MailScheduler.attemptLimit)
        // Neither do retries that become due, or attempts that begin.
        try post.turn([0])
        #expect(post.desks[0].dueMail.visitCount == 200)
    }

    @Test func `a claim that was lost does not shorten a later lease`() throws {
        var post = try Post()
        try post.owe()
        try post.turn([0, 1])
        try post.finish(failure: nil)
        try post.turn([0, 1])
        post.pass(seconds: 120)
        try post.owe(2)
        try post.turn([1])
        #expect(post.attempts.map(\.desk) == [1])
    }

    @Test func `gateways that take turns start each mail without delay`() throws {
        var post = try Post(desks: 4)
        for user in 1...12 {
            try post.owe(UInt64(user))
            let order: [Int] = (0..<4).map { ($0 + user) % 4 }
            try post.turn(order)
            try #require(post.attempts.count == 1, "mail \(user)")
            try post.finish(failure: nil)
            try post.turn(order)
            post.pass(seconds: 22)
        }
    }

    @Test func `a retry is due in time although the log is a day ahead`() throws {
        var post = try Post(desks: 1)
        post.aheadMicroseconds = 86_400_000_000
        try post.owe()
        var starts: [Int] = []
        for second in 0..<20 {
            try post.turn([0])
            if !post.attempts.isEmpty {
                starts.append(second)
                try post.finish(failure: "no")
            }
            post.pass(seconds: 1)
        }
        #expect(starts.count == 3 && starts[2] <= 17, "pauses of 5 and 10 s: \(starts)")
    }

    @Test func `a failed attempt makes the answer late, and is tried again after the pause`() throws
    {
        var post = try Post()
        try post.owe()
        post.desks[0].wait(
            for: [1], .command(.none), exchange: ExchangeID(1), item: 0, now: post.now)
        try post.turn([0, 1])
        try post.finish(failure: "no")
        try post.turn([0])
        #expect(post.desks[0].settled.map(\.isLate) == [true])
        #expect(post.directory.mail.notifications.map(\.reason) == ["no"])
        // An answer that comes behind the failure, from the same read of the link, is late too.
        let owed = MailScheduler.undelivered(
            for: UserID(1), since: post.wall, in: post.directory.mail)
        post.desks[0].wait(
            for: owed, .command(.none), exchange: ExchangeID(2), item: 0, now: post.now)
        try post.turn([0])
        #expect(post.desks[0].settled.map(\.isLate) == [true, true])
        post.pass(seconds: 4.9)
        try post.turn([0, 1])
        #expect(post.attempts.isEmpty)
        post.pass(seconds: 0.2)
        try post.turn([0, 1])
        #expect(post.attempts.map(\.desk) == [0])
    }

    @Test func `a response that arrives after its mail was given up is late`() throws {
        var post = try Post()
        try post.owe()
        let alerts = try [(7, "d@e.f"), (8, "slack:ops")].map {
            try ChatSchedulerTests.alert($0, to: $1).order
        }
        try post.make(.owe(alerts))
        try post.make(.reports((1...3).map { .refused($0, attempt: 1, reason: "no") }))
        let book = post.directory.mail
        #expect(book.owed.isEmpty)
        #expect(MailScheduler.undelivered(for: UserID(1), since: post.wall, in: book) == [1])
        #expect(MailScheduler.undelivered(for: UserID(2), since: post.wall, in: book).isEmpty)
        #expect(MailScheduler.undelivered(for: Sequence(7), since: post.wall, in: book) == [2])
        #expect(MailScheduler.undelivered(for: Sequence(8), since: post.wall, in: book).isEmpty)
        post.desks[0].wait(
            for: [2], .command(.none), exchange: ExchangeID(1), item: 0, now: post.now)
        try post.turn([0])
        #expect(post.desks[0].settled.map(\.isLate) == [true])
        // After a restore to an earlier point, another event gets this sequence.
        post.pass(seconds: 1)
        #expect(MailScheduler.undelivered(for: Sequence(7), since: post.wall, in: book).isEmpty)
    }

    @Test func `a slow Mandrill gets its time, while the answer goes out as late`() throws {
        var post = try Post()
        try post.owe()
        post.desks[1].wait(
            for: [1], .command(.none), exchange: ExchangeID(1), item: 0, now: post.now)
        try post.turn([0, 1])
        for _ in 0..<20 {
            post.pass(seconds: 0.1)
            try post.turn([0, 1])
        }
        #expect(post.desks[1].settled.map(\.isLate) == [true])
        #expect(
            post.directory.mail.notifications.map(\.reason) == ["Mandrill has not answered yet"])
        // The lease stays, and nobody else begins.
        for _ in 0..<290 {
            post.pass(seconds: 1)
            try post.turn([0, 1])
        }
        #expect(post.attempts.count == 1 && post.desks[0].isDelivering(at: post.now))
        try post.finish(failure: nil)
        #expect(post.directory.mail.owed.isEmpty)
        #expect(post.directory.mail.notifications.map(\.state) == [.delivered])
    }

    @Test func `an endpoint that never answers gets a mail four times a day`() throws {
        var post = try Post()
        try post.owe()
        var starts: [Int] = []
        for second in 0..<86_400 {
            try post.turn([0])
            if post.attempts.count > 0 {
                starts.append(second)
                post.pass(seconds: 300)
                try post.finish(failure: "no answer in time", .unanswered)
            }
            post.pass(seconds: 1)
        }
        #expect(starts.count == 4, "\(starts)")
    }

    @Test func `what Mandrill rejects is tried once, and the answer says that it failed`() throws {
        var post = try Post()
        try post.owe()
        post.desks[1].wait(
            for: [1], .command(.none), exchange: ExchangeID(1), item: 0, now: post.now)
        try post.turn([0, 1])
        try post.finish(failure: "rejected: hard-bounce", .lasting)
        try post.turn([1])
        #expect(post.directory.mail.owed.isEmpty)
        #expect(post.desks[1].settled.map(\.isLate) == [true])
        let notification = try #require(post.directory.mail.notifications.first)
        #expect(notification.state == .givenUp && notification.readAt == nil)
        #expect(notification.reason == "rejected: hard-bounce" && notification.attempts == 1)
    }

    @Test func `a gateway that ends before an answer comes says so, and hands the lease on`() throws
    {
        var post = try Post()
        try post.owe()
        try post.turn([0, 1])
        let isFree = try post.leave(0)
        #expect(isFree)
        post.attempts.removeAll()
        for _ in 0..<60 {
            post.pass(seconds: 50)
            try post.turn([1])
        }
        #expect(post.attempts.isEmpty, "it may have arrived")
        post.pass(seconds: 700)
        try post.turn([1])
        #expect(post.attempts.map(\.desk) == [1])
    }

    @Test func `an answer waits no longer than its bound, and the log says so first`() throws {
        var post = try Post(desks: 1)
        post.desks = [MailScheduler(gateway: Identifier(high: 1, low: 1), delivers: false)]
        try post.owe()
        post.desks[0].wait(
            for: [1], .command(.none), exchange: ExchangeID(1), item: 0, now: post.now)
        try post.turn([0])
        post.pass(seconds: 2.4)
        try post.turn([0])
        #expect(post.desks[0].settled.isEmpty && post.directory.mail.notifications.isEmpty)
        post.pass(seconds: 0.1)
        try post.turn([0])
        #expect(post.desks[0].settled.map(\.isLate) == [true])
        #expect(post.directory.mail.notifications.map(\.attempts) == [0])
        #expect(post.attempts.isEmpty)
        // Without a leader there is no log to say so; the answer goes out all the same.
        try post.owe(2)
        post.desks[0].wait(
            for: [2], .command(.none), exchange: ExchangeID(2), item: 0, now: post.now)
        post.pass(seconds: 4.4)
        try post.turn([0], loses: true)
        #expect(post.desks[0].settled.count == 1)
        post.pass(seconds: 0.1)
        try post.turn([0], loses: true)
        #expect(post.desks[0].settled.map(\.isLate) == [true, true])
    }

    @Test func `another gateway takes over when the first is gone, and not before`() throws {
        var post = try Post()
        try post.owe()
        try post.turn([0, 1])
        #expect(post.attempts.map(\.desk) == [0])
        // The first one dies here.
        post.attempts.removeAll()
        for _ in 0..<19 {
            post.pass(seconds: 1)
            try post.turn([1])
            #expect(post.attempts.isEmpty)
        }
        var seconds = 19
        while post.attempts.isEmpty, seconds < 30 {
            post.pass(seconds: 1)
            seconds += 1
            try post.turn([1])
        }
        #expect(post.attempts.map(\.desk) == [1])
        #expect(seconds <= 22, "\(seconds) s")
    }

    @Test func `a gateway that ends hands the lease on, unless it is at work`() throws {
        var post = try Post()
        try post.owe()
        try post.turn([0, 1])
        // Told to end, it finishes what it has begun and begins nothing.
        post.desks[0].close()
        try post.owe(3)
        try post.turn([0])
        #expect(post.attempts.count == 1 && post.desks[0].isTrying)
        try post.finish(failure: nil)
        #expect(!post.desks[0].isTrying)
        let isFree = [try post.leave(1), try post.leave(0)]
        #expect(isFree == [false, true])
        try post.turn([1])
        #expect(post.attempts.map(\.desk) == [1])
    }

    @Test func `at no time do two gateways deliver, over days of failures and lost reports`() throws
    {
        var random = RandomSource(seed: 11)
        var post = try Post(desks: 3)
        var isUp = [true, true, true]
        var tried: [UInt64: Int] = [:]
        for step in 0..<6_000 {
            if step % 40 == 0 { try post.owe(UInt64(step)) }
            post.aheadMicroseconds = Int(random.next() % 5_000_001)
            for desk in 0..<3 where random.next() % 50 == 0 { isUp[desk].toggle() }
            let before = post.attempts.count
            let up = (0..<3).filter { isUp[$0] }
            try post.turn(up, loses: random.next() % 8 == 0)
            for (_, attempt) in post.attempts[before...] { tried[attempt.mail.id, default: 0] += 1 }
            #expect(Set(post.attempts.map(\.desk)).count <= 1, "step \(step)")
            #expect(Set(post.attempts.map(\.attempt.mail.id)).count == post.attempts.count)
            // Attempts end within their time: here, within the same second.
            while !post.attempts.isEmpty {
                let (desk, attempt) = post.attempts.removeFirst()
                let failure = random.next() % 4 == 0 ? MailFailure(.passing, "no") : nil
                post.desks[desk].finished(attempt, failure: failure)
            }
            let delivering = post.desks.count { $0.isDelivering(at: post.now) }
            #expect(delivering <= 1, "step \(step)")
            post.pass(seconds: 1)
        }
        #expect(tried.count > 100, "\(tried.count) mails were tried")
    }
}
