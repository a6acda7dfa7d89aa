import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

/// Damage, revocation and a lost leader, in each phase of a replay.
@Suite struct ReplayFailureTests {
    private static let phases: [Replay.Phase] = [.seekingStart, .awaitingFirstRows, .streaming]

    /// A replay of the last two of ten events, which waits for a slice in this phase.
    private func replay(
        in phase: Replay.Phase, _ parameters: String = "",
        bearer: String = TestGateway.application.text, gateway: TestGateway = TestGateway()
    ) throws -> ReplayDriver {
        var driver = try ReplayDriver(
            "/v1/events?newest=2" + parameters, bearer: bearer, gateway: gateway)
        driver.start()
        if phase != .seekingStart {
            driver.reply([9, 8], next: 8, end: 10)
            driver.step(.outputDrained)
        }
        if phase == .streaming {
            driver.reply([8], next: 9, end: 10)
            driver.step(.outputDrained)
        }
        try #require(driver.replay.phase == phase)
        return driver
    }

    private func failure(in phase: Replay.Phase, _ status: Status) -> [String] {
        ["cancel", phase == .streaming ? "abort" : "refuse \(status)"]
    }

    // MARK: Damage

    @Test(arguments: phases)
    func `damage is an error, or aborts the stream`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase)
        #expect(
            driver.replyWithDamage() == ["log segment 3"] + failure(in: phase, .applicationCrash))
    }

    @Test(arguments: phases)
    func `a followed stream that has begun asks again after damage`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase, "&follow=true")
        let asked: SliceRequest? = driver.query?.slice
        let next: [String] = phase == .streaming ? ["query"] : failure(in: phase, .applicationCrash)
        #expect(driver.replyWithDamage() == ["log segment 3"] + next)
        #expect(driver.query?.slice == asked)
    }

    @Test func `damage that lasts aborts a followed stream`() throws {
        var driver: ReplayDriver = try replay(in: .streaming, "&follow=true")
        #expect(driver.replyWithDamage() == ["log segment 3", "query"])
        driver.wait(Replay.stallNanoseconds)
        #expect(driver.replyWithDamage() == ["log segment 3", "cancel", "abort"])
    }

    @Test(arguments: phases)
    func `a read that crashed its node is never sent again`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase, "&follow=true")
        let actions: [String] = driver.step(.sliceRefused(Refusal(.applicationCrash)))
        #expect(actions == failure(in: phase, .applicationCrash))
    }

    // MARK: Revocation

    @Test(arguments: phases)
    func `a revoked token gets no further row`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase, "&follow=true")
        let isRevoked: Bool? = driver.gateway.core.state.directory?.apply(
            .revokeToken(TestGateway.application.row.id), at: TestGateway.start)
        try #require(isRevoked == true)
        var idle: ReplayDriver = driver
        #expect(driver.reply([9], next: 10, end: 10) == failure(in: phase, .invalidToken))
        #expect(idle.step(.tick) == failure(in: phase, .invalidToken))
    }

    @Test(arguments: phases)
    func `a session that expires ends its replay`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase, bearer: TestGateway.manager.text)
        driver.gateway.wall = TestGateway.start.advanced(byMicroseconds: SessionRules.idleTime)
        #expect(driver.step(.tick) == failure(in: phase, .sessionExpired))
    }

    @Test(arguments: phases)
    func `a narrower reach drops the slice under way, and asks again`(phase: Replay.Phase) throws {
        let role = RoleAssignment(application: "planox2", role: "employee")
        var gateway = TestGateway()
        gateway.make(.updateRole(role, name: nil, permissions: nil, reach: .all), at: gateway.wall)
        var driver: ReplayDriver = try replay(
            in: phase, bearer: TestGateway.employee.text, gateway: gateway)
        var expected: SliceRequest = try #require(driver.query?.slice)
        driver.gateway.make(
            .updateRole(role, name: nil, permissions: nil, reach: .own), at: gateway.wall)
        #expect(driver.reply([9], next: 10, end: 10) == ["cancel"])
        #expect(driver.step(.outputDrained) == ["query"])
        let own = EventReach(
            auditEvents: .own, administration: .own, application: Array("planox2".utf8), number: 3)
        #expect(expected.filter.reach != own)
        expected.filter.reach = own
        #expect(driver.query?.slice == expected)
    }

    // MARK: A lost leader

    @Test(arguments: phases)
    func `a slice that does not come ends a replay`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase)
        #expect(driver.step(.sliceFailed) == failure(in: phase, .notReady))
    }

    @Test(arguments: phases)
    func `a silent leader ends a replay, unless it is stale or was paused`(
        phase: Replay.Phase
    ) throws {
        var driver: ReplayDriver = try replay(in: phase, "&follow=true")
        var stale: ReplayDriver = try replay(in: phase, "&follow=true&stale=true")
        driver.wait(GatewayState.silenceNanoseconds + 1, isHeard: false)
        stale.wait(GatewayState.silenceNanoseconds + 1, isHeard: false)
        var paused: ReplayDriver = driver
        paused.wasPaused = true
        #expect(driver.step(.tick) == failure(in: phase, .notReady))
        #expect(stale.step(.tick) == [])
        #expect(paused.step(.tick) == [])
    }

    @Test func `a followed stream retries until it has stalled for too long`() throws {
        var driver: ReplayDriver = try replay(in: .streaming, "&follow=true")
        #expect(driver.step(.sliceFailed) == ["query"])
        driver.wait(Replay.stallNanoseconds - 1)
        #expect(driver.step(.sliceFailed) == ["query"])
        driver.wait(1)
        var recovered: ReplayDriver = driver
        #expect(driver.step(.sliceFailed) == ["cancel", "abort"])
        recovered.reply([9], next: 10, end: 10)
        recovered.step(.outputDrained)
        #expect(recovered.step(.sliceFailed) == ["query"])
    }

    @Test(arguments: [10, 11, nil] as [UInt64?])
    func `a timeout is no stall while the leader has nothing to send`(leaderEnd: UInt64?) throws {
        var driver: ReplayDriver = try replay(in: .streaming, "&follow=true")
        driver.reply([9], next: 10, end: 10)
        driver.step(.outputDrained)
        driver.leaderEnd = leaderEnd.map { Sequence($0) }
        driver.step(.sliceFailed)
        driver.wait(Replay.stallNanoseconds)
        #expect(driver.step(.sliceFailed) == (leaderEnd == 10 ? ["query"] : ["cancel", "abort"]))
    }

    @Test(arguments: phases)
    func `nothing follows the end`(phase: Replay.Phase) throws {
        var driver: ReplayDriver = try replay(in: phase)
        driver.step(.sliceFailed)
        let late: Slice = ReplayDriver.slice([9], next: 10, end: 10)
        for input in [.slice(late), .sliceFailed, .outputDrained, .tick] as [ReadInput] {
            #expect(driver.step(input) == [])
        }
    }
}
