import JSON
import Testing

@testable import ClientCommands

struct SinkHintTests {
    @Test(arguments: [
        (#""kind":"json","batch":false,"behind":50001"#, true),
        (#""kind":"webhook","batch":false,"behind":50001"#, true),
        (#""kind":"json","batch":false,"behind":50000"#, false),
        (#""kind":"json","batch":true,"behind":50001"#, false),
        (#""kind":"splunk","batch":false,"behind":50001"#, false),
        (#""kind":"json","batch":false,"behind":50001,"oldest_unread_at":null"#, false),
    ])
    func `only a sink with a long backlog of single requests is told of batches`(
        members: String, isTold: Bool
    ) throws {
        let answer = try JSONAnswer(parsing: Array(#"{"name":"feed",\#(members)}"#.utf8))
        let hint: String? = SinkCommand.batchHint(answer.document.root, in: answer)
        #expect((hint?.contains("sink update feed --enable batch") ?? false) == isTold)
    }
}
