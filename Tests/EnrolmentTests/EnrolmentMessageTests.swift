import Bytes
import Enrolment
import Records
import Sampling
import Simulation
import Testing

struct EnrolmentMessageTests {
    private let salt = [UInt8](repeating: 7, count: 12)
    private let nonce = Identifier(high: 1, low: 2)

    private func host(_ name: String, secret: UInt8 = 1, process: UInt64 = 1) -> EnrolmentHost {
        EnrolmentHost(
            name: name, hosts: ["db1", "db2", "db3"], secret: [UInt8](repeating: secret, count: 32),
            release: "0.7.0", process: Identifier(high: 0, low: process))
    }

    /// A leader that has an invitation for the process 1 of db2.
    private func leader() throws -> EnrolmentHost {
        var (leader, decider) = (host("db1"), AdmissionDecider())
        leader.volume = .store(nonce)
        let response = host("db2").response(
            to: leader.request(to: "db2", nonce: nonce, salt: salt), salt: salt)
        let guests = decider.decide(
            leader, ClusterSnapshot(members: [], leader: .thisHost),
            replies: ["db2": leader.reply(in: response ?? [], from: "db2", nonce: nonce)],
            lastRemoval: nil, now: .absent)
        decider.note(try #require(guests.first), invitation: "the-line")
        leader.offers = decider.offers
        return leader
    }

    private func invitation(for asker: EnrolmentHost, asking name: String = "db1") throws -> String?
    {
        let request = asker.request(to: name, nonce: nonce, salt: salt)
        guard let response = try leader().response(to: request, salt: salt) else { return nil }
        #expect(!response.contains("the-line".utf8))
        return asker.reply(in: response, from: name, nonce: nonce).message?.invitation
    }

    @Test func onlyTheInvitedProcessGetsTheInvitation() throws {
        #expect(try invitation(for: host("db2")) == "the-line")
        #expect(try invitation(for: host("db2", process: 2)) == "")
        #expect(try invitation(for: host("db3")) == "")
        #expect(try invitation(for: host("db2"), asking: "db3") == nil)
        #expect(try invitation(for: host("db2", secret: 2)) == nil)
    }

    @Test func everyChangedBitOfAResponseIsRefused() throws {
        let asker = host("db2")
        let request = asker.request(to: "db1", nonce: nonce, salt: salt)
        let response = try #require(try leader().response(to: request, salt: salt))
        for bit in 0..<(8 * response.count) {
            var changed = response
            changed[bit / 8] ^= 1 << UInt8(bit % 8)
            #expect(asker.reply(in: changed, from: "db1", nonce: nonce).message == nil)
        }
        #expect(asker.reply(in: request, from: "db1", nonce: nonce).message == nil)
        #expect(try leader().response(to: response, salt: salt) == nil)
    }

    @Test func aMessageHasOneSpelling() {
        var random = RandomSource(seed: 119)
        for _ in 0..<sampleSize(20_000) {
            var message = EnrolmentMessage()
            message.volume = random.pick([
                .empty, .emptyWithBackups(newest: "2027"), .joining, .store(nonce),
            ])
            (message.sender, message.obstacle) = (
                random.pick(["", "db1"]), random.pick(["", "é\n"])
            )
            (message.isFounding, message.nonce) = (random.chance(50), nonce)
            var bytes = message.bytes
            #expect(EnrolmentMessage(parsing: bytes) == message)
            #expect(
                EnrolmentMessage(parsing: Array(bytes.prefix(random.below(bytes.count)))) == nil)
            bytes[random.below(bytes.count)] ^= UInt8(1 + random.below(255))
            #expect(EnrolmentMessage(parsing: bytes) != message)
        }
    }
}
