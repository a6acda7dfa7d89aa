import Testing

@testable import Delivery

struct EventFactsTests {
    @Test(arguments: [
        (#""outcome":"failed","stop_time":"t","duration_seconds":5"#, "failed after 5 s"),
        (#""outcome":"ok","stop_time":"t","duration_seconds":5"#, "finished after 5 s"),
        (#""outcome":"failed","stop_time":null"#, "failed"),
        (#""outcome":"ok","stop_time":null"#, "finished"),
        (#""outcome":"running","stop_time":null"#, "began"),
    ])
    func `a sink's sentence follows the outcome`(members: String, ending: String) {
        let row = Array(
            #"{"script_name":"Import","host_name":"fm1","file_name":"Orders",\#(members)}"#.utf8)
        var facts = EventFacts()
        facts.read(0..<row.count, of: row.span)
        let (entry, hasFailed) = (ChatEntry(facts, row.span), facts.hasFailed(row.span))
        #expect(entry.title == "Import on fm1 in Orders: \(ending)")
        #expect(entry.fields.first?.name == "outcome" && hasFailed == ending.hasPrefix("failed"))
    }
}
