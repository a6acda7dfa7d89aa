import Ledger
import Records
import Testing

@testable import Gateway

/// Names and settings of applications, by requests.
@Suite struct ApplicationCommandTests {
    private static func settings(_ answer: TestAnswer) -> [String] {
        (["name", "time_zone", "date_order"] as [StaticString]).map { name in
            answer.node("data", name).map { answer.raw($0) } ?? ""
        }
    }

    @Test func `a change of one setting leaves the rest, and a name alone works as ever`() throws {
        var gateway = TestGateway()
        for (parameters, expected) in [
            (["time_zone": "\"Europe/Vienna\""], ["PlanoX2", "Europe/Vienna", "mdy"]),
            (["date_order": "\"dmy\"", "name": "\"\""], ["PlanoX2", "Europe/Vienna", "dmy"]),
            (["name": "\"X\""], ["X", "Europe/Vienna", "dmy"]),
            (["name": "\"\""], ["planox2", "Europe/Vienna", "dmy"]),
            (
                ["name": "\"Y\"", "time_zone": "\"UTC\"", "date_order": "\"ymd\""],
                ["Y", "UTC", "ymd"]
            ),
        ] as [([String: String], [String])] {
            let answer = try TestAnswer(gateway.answer(Self.update(parameters)))
            #expect(Self.settings(answer) == expected.map { "\"\($0)\"" }, "\(answer.text)")
        }
    }

    private static func update(_ parameters: [String: String]) -> TestRequest {
        var request = TestRequest.post("applications/update")
        let all = parameters.merging([
            "slug": "\"planox2\"", "token": "\"\(TestGateway.administrator.text)\"",
        ]) { first, _ in first }
        request.body = Array(
            ("{"
                + all.sorted { $0.key < $1.key }.map { "\"\($0.key)\":\($0.value)" }
                .joined(separator: ",") + "}").utf8)
        return request
    }

    @Test(
        arguments: [
            (["time_zone": "\"europe/viena\""], "time_zone unrecognized", "Europe/Vienna"),
            (["time_zone": "\"../passwd\""], "time_zone unrecognized", ""),
            (["time_zone": "1"], "time_zone wrong type", "a string"),
            (["date_order": "\"dym\""], "date_order unrecognized", "mdy, dmy, ymd"),
            (["date_order": "\"\""], "name missing", "time_zone"),
            ([:], "name missing", "time_zone"),
        ] as [([String: String], String, String)])
    func `what is wrong is named, with what would be right`(
        parameters: [String: String], error: String, detail: String
    ) throws {
        var gateway = TestGateway()
        let answer = try TestAnswer(gateway.answer(Self.update(parameters)))
        #expect(answer.errors == [error])
        #expect(answer.text.contains(detail), "\(answer.text)")
    }

    @Test func `the administrative event says from what to what`() throws {
        var gateway = TestGateway()
        func record(_ request: TestRequest) -> String {
            guard case .command(let command) = gateway.admit(request).admission else { return "" }
            return String(decoding: command.record, as: UTF8.self)
        }
        let change = record(Self.update(["time_zone": "\"Europe/Vienna\""]))
        #expect(change.hasSuffix(#"{"time_zone":{"from":"UTC","to":"Europe/Vienna"}}"#))
        let rename = record(Self.update(["name": "\"X\""]))
        #expect(rename.hasSuffix(#"{"name":{"from":"PlanoX2","to":"X"}}"#))
    }
}
