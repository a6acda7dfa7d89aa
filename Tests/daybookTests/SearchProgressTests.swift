import Testing

@testable import ClientCommands
@testable import CommandLine

struct SearchProgressTests {
    @Test func `an answer that is not complete says how much of the log was read`() throws {
        let answer = { (more: String) in
            try SearchPage(Array("{\"code\":200,\"data\":{\"results\":[]\(more)}}".utf8))
        }
        let searched = ",\"complete\":false,\"searched\":{\"events\":371,\"of\":1000}"
        #expect(try answer(searched).percent == 37)
        #expect(try answer("").percent == nil)
        #expect(
            SearchProgress.text("2 events so far", percent: 37)
                == "2 events so far, 37% of the log searched")
    }

    @Test func `only who sits at a terminal gets answers in parts`() throws {
        var query = try SearchQuery(Arguments([], flags: []) { _ in nil })
        #expect(SearchProgress(query, isTerminal: true).seconds == 1)
        #expect(SearchProgress(query, isTerminal: false).seconds == nil)
        query.sort = "start_time"
        #expect(SearchProgress(query, isTerminal: true).seconds == nil)
    }
}
