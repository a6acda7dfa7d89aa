import HTTPWire
import Ledger
import Records
import Testing

@testable import Gateway

/// Who may go on reading an answer that comes in pieces.
@Suite struct ReplayAdmissionTests {
    private struct Unexpected: Error { let admission: RequestPlan }

    private func refusal(
        _ gateway: inout TestGateway, _ replay: ReplayPlan
    ) -> Status? {
        do throws(Refusal) {
            _ = try replay.access.renewedReach(
                isStale: replay.stale, at: Moment(now: gateway.now, wall: gateway.wall),
                gateway.core.state)
            return nil
        } catch {
            return error.status
        }
    }

    private func follow(
        _ gateway: inout TestGateway, as reader: String = TestGateway.application.text,
        _ more: String = ""
    ) throws -> ReplayPlan {
        let (admission, _) = gateway.admit(.get("/v1/events?follow=true" + more, bearer: reader))
        guard case .readLog(let replay as ReplayPlan) = admission else {
            throw Unexpected(admission: admission)
        }
        return replay
    }

    @Test func `a revoked token reads no further`() throws {
        var gateway = TestGateway()
        let replay = try follow(&gateway)
        #expect(refusal(&gateway, replay) == nil)
        let isRevoked = gateway.core.state.directory?.apply(
            .revokeToken(TestGateway.application.row.id), at: gateway.wall)
        #expect(isRevoked == true)
        #expect(refusal(&gateway, replay) == .invalidToken)
    }

    @Test func `a session reads until it ends, and as long as its user may`() throws {
        var gateway = TestGateway()
        let replay = try follow(&gateway, as: TestGateway.manager.text)
        let start = gateway.wall
        gateway.wall = start.advanced(byMicroseconds: SessionRules.idleTime)
        #expect(refusal(&gateway, replay) == .sessionExpired)
        gateway.wall = start
        var change = UserChange(id: UserID(12))
        change.records = []
        change.roles = []
        gateway.make(.updateUser(change), at: gateway.wall)
        #expect(refusal(&gateway, replay) == .permissionDenied)
    }

    @Test func `without a leader's word nothing goes on but what may be stale`() throws {
        var gateway = TestGateway()
        let (fresh, stale) = (try follow(&gateway), try follow(&gateway, "&stale=true"))
        gateway.now = Instant(nanoseconds: GatewayState.silenceNanoseconds + 1)
        #expect(refusal(&gateway, fresh) == .notReady)
        #expect(refusal(&gateway, stale) == nil)
    }
}
