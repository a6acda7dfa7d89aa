import Ledger
import Records
import Testing

@testable import Delivery

@Suite struct SinkSchedulerTests {
    @Test func `events go out in order, and the log knows what was taken`() {
        var post = SinkBench()
        post.pass()
        #expect(post.questions.last?.question.from == Sequence(10))
        post.answer(10...12)
        post.pass()
        #expect(post.sent == [10, 11, 12])
        // Nothing else while that is under way.
        post.pass(seconds: 10)
        #expect(post.attempts.count == 1 && post.questions.isEmpty)
        post.finish(.taken)
        post.pass(seconds: 2)
        #expect(post.sink?.position == Sequence(13))
        #expect(post.questions.last?.question.from == Sequence(13))
        #expect(post.questions.last?.question.waits == true)
    }

    @Test func `one gateway delivers, and another goes on when its lease is over`() {
        var post = SinkBench()
        post.pass(seconds: 5, [0, 1])
        #expect(post.questions.map(\.desk) == [0])
        post.answer(10...20)
        post.pass(seconds: 1, [0, 1])
        // It is gone, with what it had under way.
        post.pass(seconds: 25, [1])
        #expect(post.questions.isEmpty && post.attempts.map(\.desk) == [0])
        post.pass(seconds: 8, [1])
        #expect(
            post.questions.last?.desk == 1 && post.questions.last?.question.from == Sequence(10))
        // It was not gone, and heard late: what it says changes nothing.
        post.finish(.taken)
        post.pass(seconds: 5, [0, 1])
        #expect(post.sink?.position == Sequence(10) && post.attempts.isEmpty)
    }

    @Test func `a gateway that lost the first claim delivers as soon as it has the lease`() {
        var post = SinkBench()
        post.desks[1].advance(post.directory, at: Moment(now: post.now, wall: post.wall))
        #expect(post.desks[1].leaseRequests.count == 1)
        post.pass(seconds: 1, [0, 1])
        post.pass(seconds: 32, [1])
        #expect(post.questions.map(\.desk) == [0, 1])
    }

    @Test func `a gateway that ends leaves its sinks to others at once`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...10)
        post.pass()
        post.finish(.taken)
        post.desks[0].close()
        post.pass()
        #expect(post.questions.isEmpty && !post.desks[0].isTrying)
        for release in post.desks[0].leave() { post.receive(release, from: 0) }
        post.pass(seconds: 2, [1])
        #expect(
            post.questions.last?.desk == 1 && post.questions.last?.question.from == Sequence(11))
    }

    @Test func `a receiver that is down gets everything later, and is told of after ten minutes`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...11)
        post.pass()
        var pauses: [Double] = []
        for _ in 0..<12 {
            let before = post.now
            post.finish(.later("no connection in time"))
            while post.attempts.isEmpty { post.pass(seconds: 0.25) }
            pauses.append(Double(post.now.nanoseconds(since: before)) / 1_000_000_000)
        }
        #expect(pauses.prefix(4) == [1, 2, 4, 8] && pauses.last == 300)
        #expect(post.told.map(\.state) == ["sink-failing"])
        #expect(post.sink?.sink?.trouble == "no connection in time" && post.sent == [10, 11])
        // The sink waits as long as the receiver asks for.
        post.finish(.later("HTTP 429", seconds: 700))
        post.pass(seconds: 699)
        #expect(post.attempts.isEmpty)
        post.pass(seconds: 2)
        post.finish(.taken)
        post.pass(seconds: 2)
        #expect(post.told.isEmpty && post.sink?.sink?.trouble == nil)
        #expect(post.sink?.position == Sequence(12))
    }

    @Test func `an event that is refused for good stands alone, is told of and passed over`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...17)
        var taken: [UInt64] = []
        for _ in 0..<40 where post.sink?.position != Sequence(18) {
            post.pass()
            let sent = post.sent
            if sent.contains(13) {
                post.finish(.refused("HTTP 400"))
            } else if !sent.isEmpty {
                taken += sent
                post.finish(.taken)
            }
        }
        #expect(taken == [10, 11, 12, 14, 15, 16, 17])
        #expect(post.told.map(\.reason) == ["HTTP 400"])
        #expect(post.directory.mail.notifications.last?.sequence == Sequence(13))
    }

    @Test func `a receiver that names the event gets those in front of it first`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...17)
        post.pass()
        post.finish(.refused("no", event: 3))
        post.pass()
        #expect(post.sent == [10, 11, 12])
        post.finish(.taken)
        post.pass()
        post.finish(.refused("no", event: 0))
        post.pass()
        #expect(post.sent == [13])
        post.finish(.refused("no", event: 0))
        post.pass(seconds: 3)
        #expect(post.sent.first == 14 && post.sink?.position == Sequence(14))
    }

    @Test func `a secret that is not good any more pauses the sink until it is resumed`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...11)
        post.pass()
        post.finish(.paused("HTTP 401"))
        post.pass(seconds: 100)
        #expect(post.sink?.sink?.pause == "HTTP 401" && post.attempts.isEmpty)
        #expect(post.told.map(\.state) == ["sink-paused"])
        post.make(.pauseSink(SinkBench.row.id, false))
        post.pass(seconds: 3)
        #expect(post.told.isEmpty && post.sent == [10, 11])
    }

    @Test func `rows that were read or requested before an erasure are read again`() {
        var post = SinkBench()
        post.pass()
        post.answer(10...11)
        post.pass()
        post.finish(.later("HTTP 503"))
        post.desks[0].erasedThrough = LogIndex(7)
        post.pass(seconds: 2)
        #expect(post.attempts.isEmpty && post.questions.last?.question.from == Sequence(10))
        post.desks[0].erasedThrough = LogIndex(8)
        post.answer(10...11)
        post.pass()
        #expect(post.attempts.isEmpty && post.questions.last?.question.from == Sequence(10))
        post.answer(10...11)
        post.pass()
        #expect(post.sent == [10, 11] && post.attempts.last?.attempt.erasedThrough == LogIndex(8))
    }

    @Test func `a gateway that would not hear of an erasure begins no request`() {
        var post = SinkBench()
        post.pass()
        post.hearsCluster = false
        post.pass(seconds: 4)
        post.answer(10...11)
        post.pass()
        #expect(post.attempts.isEmpty)
        post.hearsCluster = true
        post.pass()
        #expect(post.sent == [10, 11])
    }

    @Test func `a read that crashed a node pauses the sink, and is not asked again`() throws {
        var post = SinkBench()
        post.pass()
        let exchange = try #require(post.questions.last).question.exchange
        post.questions = []
        post.desks[0].refuseRead(of: exchange, "crashed", now: post.now)
        post.pass(seconds: 100)
        #expect(post.sink?.sink?.pause == "crashed" && post.questions.isEmpty)
        #expect(post.told.map(\.state) == ["sink-paused"])
    }

    @Test func `a webhook gets one event at a time, and without a secret nobody delivers`() {
        var row = SinkBench.row
        row.sink = Sink(.webhook, address: "https://example.com")
        var post = SinkBench(desks: 1, row)
        post.desks[0].names = []
        post.pass(seconds: 3)
        #expect(post.questions.isEmpty && post.sink?.readUntil == .absent)
        post.desks[0].names = ["siem"]
        post.pass()
        post.answer(10...12)
        post.pass()
        #expect(post.sent == [10])
        post.finish(.takenInPart("1 of the events was rejected", rejected: 1))
        post.pass(seconds: 2)
        #expect(post.sent == [11] && post.told.map(\.state) == ["sink-refused"])
    }
}
