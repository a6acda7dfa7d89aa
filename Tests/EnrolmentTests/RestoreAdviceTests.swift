import Bytes
import Enrolment
import Records
import Sampling
import Simulation
import Testing

/// The list of copies, and the start of a restored store.
struct RestoreAdviceTests {
    private let old = Identifier(high: 1, low: 1)
    private let new = Identifier(high: 2, low: 2)
    private let salt = [UInt8](repeating: 7, count: 12)

    private func host(
        _ number: Int, of count: Int = 3, _ volume: VolumeState = .empty, _ copies: [LogCopy]? = [],
        release: String = "0.8.0"
    ) -> EnrolmentHost {
        var host = EnrolmentHost(
            name: "db\(number)", hosts: (1...count).map { "db\($0)" },
            secret: [UInt8](repeating: 1, count: 32), release: release, process: new)
        (host.volume, host.report) = (volume, copies.map { CopyReport($0, restoreFlags: "") })
        return host
    }

    private func copy(_ kind: LogCopy.Kind, through last: UInt64, at time: Int64 = 0) -> LogCopy {
        var copy = LogCopy(kind, at: ["/data", "s3://audit", "/backups"][Int(kind.rawValue)])
        (copy.cluster, copy.nextSequence, copy.time) = (
            old, last + 1, Timestamp(microseconds: time)
        )
        return copy
    }

    /// The hosts that are not among `others` are silent.
    private func replies(to asker: EnrolmentHost, _ others: [EnrolmentHost])
        -> [String: EnrolmentReply]
    {
        var replies: [String: EnrolmentReply] = [:]
        for name in asker.others {
            let request = asker.request(to: name, nonce: old, salt: salt)
            let response = others.first { $0.name == name }?.response(to: request, salt: salt)
            replies[name] =
                response.map { asker.reply(in: $0, from: name, nonce: old) }
                ?? .silent("does not answer")
        }
        return replies
    }

    /// Every host must give the same advice.
    private func advice(_ hosts: EnrolmentHost...) -> String {
        let all = hosts.map { KnownCopies($0, replies: replies(to: $0, hosts))?.advice ?? "" }
        #expect(Set(all).count == 1)
        return all[0]
    }

    @Test func `the advice names the copy that reaches furthest`() {
        let survivor = host(3, .store(old), [copy(.store, through: 10)])
        let directory = advice(host(1, .empty, [copy(.directory, through: 15)]), host(2), survivor)
        #expect(directory.contains("the store of db3 ends at sequence 10"))
        #expect(directory.contains("`daybook restore /backups` on db1"))
        #expect(directory.contains("keep a copy of the store on db3"))

        let level = advice(
            host(1, .empty, [copy(.directory, through: 10, at: 5)]), host(2), survivor)
        #expect(
            level.contains("`daybook restore /data` on db3") && level.contains("Stop its server"))

        let bucket = [copy(.bucket, through: 11)]
        let remote = advice(host(1, .empty, bucket), host(2, .empty, bucket), survivor)
        #expect(remote.contains("`daybook restore s3://audit` on db3"))
        #expect(remote.ranges(of: "ends at sequence 11").count == 1 && !remote.contains("unknown"))
    }

    @Test func `a later cluster comes before a longer log`() {
        var restored = copy(.directory, through: 5, at: 9)
        restored.cluster = new
        let longer = copy(.directory, through: 50, at: 8)
        let text = advice(host(1, .empty, [longer]), host(2, .empty, [restored]), host(3))
        #expect(text.contains("50 of an earlier cluster") && text.contains("/backups` on db2"))
    }

    @Test func `a copy that cannot be seen is listed as unknown`() {
        var dead = LogCopy(.bucket, at: "s3://audit")
        dead.problem = "cannot be read"
        let survivor = host(3, .store(old), [copy(.store, through: 10)])
        for text in [advice(host(1, .empty, [dead]), host(2), survivor), advice(host(1), survivor)]
        {
            #expect(
                text.contains("s3://audit cannot be read") != text.contains("db2 does not answer"))
            #expect(text.contains("may be the newest"))
        }
        #expect(!advice(host(1, .empty, [dead]), host(2), host(3)).contains("daybook restore"))
    }

    @Test func `no restore is advised beside a host that may have a leader`() {
        let asker = host(1, .empty, [copy(.directory, through: 15)])
        let others = [host(2), host(3, .store(old), nil)]
        #expect(KnownCopies(asker, replies: replies(to: asker, others)) == nil)
    }

    @Test func `a survivor of another release is listed as unknown`() {
        let asker = host(1, .empty, [copy(.directory, through: 15)])
        let others = [host(2), host(3, .store(old), nil, release: "0.7.0")]
        let text = KnownCopies(asker, replies: replies(to: asker, others))?.advice ?? ""
        #expect(text.contains("db1 ends at sequence 15"))
        #expect(text.contains("db3 runs release 0.7.0, and lists no copies"))
        #expect(text.contains("may be the newest"))
    }

    @Test func `a host of another release gets no report`() {
        let asker = host(1, release: "0.7.0")
        let message = replies(to: asker, [host(2)])["db2"]?.message
        #expect(message != nil && message?.report == nil)
    }

    @Test func `a report has one spelling`() {
        var random = RandomSource(seed: 134)
        for _ in 0..<sampleSize(2_000) {
            var message = EnrolmentMessage()
            let copies = (0..<random.below(4)).map { _ in
                var copy = copy(random.pick(LogCopy.Kind.allCases), through: random.next() >> 1)
                copy.problem = random.pick(["", "é\n"])
                return copy
            }
            message.report = CopyReport(copies, restoreFlags: random.pick(["", " --replace"]))
            var bytes = message.bytes
            #expect(EnrolmentMessage(parsing: bytes) == message)
            #expect(EnrolmentMessage(parsing: Array(bytes.dropLast())) == nil)
            bytes[random.below(bytes.count)] ^= UInt8(1 + random.below(255))
            #expect(EnrolmentMessage(parsing: bytes) != message)
        }
    }

    @Test(arguments: [3, 5, 7])
    func `a restored store starts only where the old cluster has no majority`(count: Int) {
        let restored = host(1, of: count, .store(new), nil)
        func step(_ others: [EnrolmentHost]) -> FoundingDecider.Step {
            var decider = FoundingDecider()
            return decider.decide(restored, replies: replies(to: restored, others))
        }
        for answering in 0..<count {
            let empty = (0..<answering).map { host($0 + 2, of: count) }
            let isSafe = answering >= 2 && count - 1 - answering <= (count - 1) / 2
            #expect((step(empty) == .start) == isSafe)
            #expect(step(empty.dropLast() + [host(count, of: count, .store(old))]) != .start)
        }
        #expect(step([host(2, of: count, .store(new))]) == .start)
    }
}
