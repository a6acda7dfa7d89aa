import Ledger
import PeerWire
import Records
import Testing

@testable import Gateway

@Suite struct LateMailTests {
    @Test func `a late answer has all the data, in the order of the contract`() throws {
        var gateway = TestGateway()
        let (admission, _) = gateway.admit(.create())
        guard case .append(let event) = admission else {
            Issue.record("not admitted: \(admission)")
            return
        }
        var receipt = Receipt(verdict: .appended, revision: Revision(1))
        receipt.recordedAt = Timestamp(microseconds: 5)
        let answer = try TestAnswer(
            ReceiptResponse.response(receipt, event, isMailLate: true, requestID: "r-1"))
        #expect(answer.code == 500 && answer.string("status") == "mandrill-email-failed")
        #expect(
            answer.text.hasPrefix(
                "{\"code\":500,\"status\":\"mandrill-email-failed\",\"message\":\"The event was recorded, "
            ))
        #expect(answer.node("data", "sequence") != nil && answer.node("data", "salt") != nil)
        var line: [UInt8] = []
        ReceiptResponse.appendLine(receipt, uniqueID: [65], isMailLate: true, to: &line)
        #expect(
            String(decoding: line, as: UTF8.self).hasPrefix(
                "{\"code\":500,\"status\":\"mandrill-email-failed\""))
    }
}
