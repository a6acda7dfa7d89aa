package import JSON
import Linux

/// Requests of the compatible surface about the directory.
package enum DirectoryCall {
    /// One request. Named by a random key, so that a repeated one is carried out once.
    package static func call(
        _ resource: String, _ action: String, _ body: JSONObject, _ arguments: Arguments
    ) throws -> JSONAnswer {
        let client = try HTTPClient(arguments)
        let request = IdempotentRequest.post("/api/v1/\(resource)/\(action)", body)
        return try JSONAnswer(try client.answer(to: request))
    }

    /// The `data` of an answer.
    package static func data(_ answer: JSONAnswer) throws(CommandFailure) -> Int {
        guard let data = answer.member("data", answer.document.root) else {
            throw CommandFailure(.notReady, "the response has no \"data\" field")
        }
        return data
    }

    /// Shows all rows of an index, page by page. `members` are added to each request.
    package static func pages(
        _ resource: String, _ arguments: Arguments, term: String? = nil, application: String? = nil,
        filters: [String] = [], _ show: (JSONAnswer, [Int]) throws -> Void
    ) throws {
        var after: String?
        var watch = PageWatch()
        repeat {
            let body: JSONObject = [
                "page.size": 1_000, "page.after": after, "search.term": term,
                "application": application, "filters": filters.isEmpty ? nil : filters,
            ]
            let answer = try call(resource, "index", body, arguments)
            let data = try data(answer)
            try show(answer, answer.elements("results", data))
            after = answer.optionalText("next", data)
            try watch.advance(to: after)
        } while after != nil
    }

    /// Shows an index as lines of JSON or as a table of these members.
    package static func list(
        _ resource: String, _ arguments: Arguments, term: String? = nil, filters: [String] = [],
        _ columns: [(title: String, member: StaticString)]
    ) throws -> ExitCode {
        var table = Table(columns.map { ($0.title, .left) })
        try pages(
            resource, arguments, term: term, application: arguments.value("application"),
            filters: filters
        ) { answer, rows in
            if arguments.isSet("json") {
                return StandardStream.output.write(rows.map { answer.raw($0) + "\n" }.joined())
            }
            for row in rows { table.append(columns.map { cell($0.member, row, answer) }) }
        }
        if !arguments.isSet("json") {
            StandardStream.output.write(table.text())
        }
        return .done
    }

    /// A member for people: arrays as their words.
    private static func cell(_ name: StaticString, _ row: Int, _ answer: JSONAnswer) -> String {
        let words = answer.texts(name, row)
        return words.isEmpty ? answer.text(name, row) : words.joined(separator: " ")
    }
}
