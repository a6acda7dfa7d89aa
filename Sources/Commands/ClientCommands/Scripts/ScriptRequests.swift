import Bytes
import CommandLine
import JSON

/// Asks a gateway about scripts.
struct ScriptRequests {
    /// The members of a row that name its script.
    static let keyMembers: [StaticString] = ["application", "file_name", "script_name"]

    let client: HTTPClient

    init(_ arguments: Arguments) throws { client = try HTTPClient(arguments) }

    /// The row of the only script that the operand, `--file` and `--application` name.
    func find(_ arguments: Arguments) throws -> (overview: JSONAnswer, row: Int) {
        let name: String = arguments.positional[0]
        let response: JSONAnswer = try overview([
            ("search", name), ("days", "1"), ("application", arguments.value("application")),
        ])
        let wanted: [(StaticString, String?)] = [
            ("script_name", name), ("file_name", arguments.value("file")),
            ("application", arguments.value("application")),
        ]
        let rows: [Int] = response.elements("scripts", response.document.root).filter { row in
            wanted.allSatisfy { member, value in
                value?.utf8.elementsEqual(response.text(member, row).utf8) ?? true
            }
        }
        guard let row = rows.first else {
            throw CommandFailure(
                .refused, "found no script named \"\(name)\": `daybook scripts` lists them")
        }
        guard rows.count == 1 else {
            let choices: [String] = rows.prefix(10).map {
                "--application \(ShellWord.quoted(response.text("application", $0))) "
                    + "--file \(ShellWord.quoted(response.text("file_name", $0)))"
            }
            throw UsageError(
                "\(rows.count) scripts are named \"\(name)\": add \(choices.joined(separator: ", or "))"
            )
        }
        return (response, row)
    }

    func get(
        _ path: String, _ query: [(String, String?)]
    ) throws(CommandFailure) -> JSONAnswer {
        let pairs: [String] = query.compactMap { name, value in
            value.map { "\(name)=\(PercentEncoding.encode($0))" }
        }
        let target: String = path + "?" + pairs.joined(separator: "&")
        return try client.report(HTTPRequest(target: target))
    }

    /// The first page of the overview, with the rows of all pages. Each page is of its own moment, so a
    /// script can move between them: it is listed once, and a missing one makes the result incomplete.
    func overview(
        _ query: [(String, String?)]
    ) throws(CommandFailure) -> JSONAnswer {
        // Half of what a gateway allows, so that long rows fit into `answerLimit`.
        var query: [(String, String?)] = query + [("limit", "5000")]
        do { return try joinPages(after: get("/v1/scripts", query), query) } catch {
            // During an upgrade, a gateway of release 0.7.0 allows only 1,000 rows.
            guard error.code == .refused, error.description.contains("1 to 1000") else {
                throw error
            }
            query[query.count - 1].1 = "1000"
            return try joinPages(after: get("/v1/scripts", query), query)
        }
    }

    private func joinPages(
        after first: JSONAnswer, _ query: [(String, String?)]
    ) throws(CommandFailure) -> JSONAnswer {
        guard first.member("next_offset", first.document.root) != nil else { return first }
        var (page, offset): (JSONAnswer, Int) = (first, 0)
        var rows: [String] = []
        var seen: Set<[[UInt8]]> = []
        var isComplete: Bool = true
        while true {
            let root: Int = page.document.root
            for row in page.elements("scripts", root) {
                let key: [[UInt8]] = Self.keyMembers.map { Array(page.text($0, row).utf8) }
                if seen.insert(key).inserted { rows.append(page.raw(row)) }
            }
            if !page.isTrue("complete", root) { isComplete = false }
            guard let next = Int(page.text("next_offset", root)), next > offset else { break }
            (page, offset) = (try get("/v1/scripts", query + [("offset", "\(next)")]), next)
        }
        if Int(page.text("total", page.document.root)) != rows.count { isComplete = false }
        return try JSONAnswer(Self.join(first, rows, isComplete: isComplete))
    }

    private static func join(_ first: JSONAnswer, _ rows: [String], isComplete: Bool) -> [UInt8] {
        var body: JSONObject = [:]
        for name in [
            "as_of", "counts", "time_zone", "days", "other_incidents", "expired", "damaged",
            "may_lack",
        ]
            as [StaticString]
        {
            guard let value = first.member(name, first.document.root) else { continue }
            body.add("\(name)", RawJSON(first.raw(value)))
        }
        body += ["complete": isComplete, "total": rows.count, "scripts": rows.map { RawJSON($0) }]
        return body.jsonBytes
    }
}
