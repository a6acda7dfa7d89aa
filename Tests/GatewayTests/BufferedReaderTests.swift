import PeerWire
import Records
import Testing

@testable import Gateway

/// Tests of the behaviour shared by all readers that respond once.
struct BufferedReaderTests {
    private struct Unexpected: Error {}

    private static let targets = ["/v1/scripts", "/v1/compactions", "/v1/export?format=tar"]

    private func refusal(of target: String, after input: ReadInput) throws -> TestAnswer {
        var gateway = TestGateway()
        var plan = gateway.admit(.get(target, bearer: TestGateway.administrator.text)).admission
        if case .command(let record) = plan, let next = record.then { plan = next }
        guard case .readLog(var reader) = plan,
            case .respond(let response) = gateway.step(&reader, input).last
        else { throw Unexpected() }
        return try TestAnswer(response)
    }

    @Test(arguments: targets) func `damage is refused with its reason`(target: String) throws {
        var slice = Slice(head: RowsHead(id: 0, outcome: .damaged))
        slice.rows = Array("segment 3".utf8)
        #expect(try refusal(of: target, after: .slice(slice)).string("reason") == "damaged")
    }

    @Test(arguments: targets) func `an older node is named as the reason`(target: String) throws {
        #expect(
            try refusal(of: target, after: .sliceUnsupported).string("reason") == "older-release")
    }

    @Test(arguments: targets) func `silent nodes have no reason beside the code`(target: String)
        throws
    {
        let answer = try refusal(of: target, after: .sliceFailed)
        #expect(answer.string("title") == "not-ready" && answer.string("reason") == nil)
    }
}
