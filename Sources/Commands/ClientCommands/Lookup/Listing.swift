import CommandLine
import JSON
import Records

/// The things of one noun, such as all tokens, and how to find one by its id or name.
struct Listing: Sendable {
    /// One thing, as the object in a response.
    struct Row {
        let response: JSONAnswer
        let object: Int

        subscript(member: StaticString) -> String { response.text(member, object) }

        /// The member's text; nil if it is missing, null or empty.
        func name(_ member: StaticString) -> String? {
            response.optionalText(member, object).flatMap { $0.isEmpty ? nil : $0 }
        }
    }

    typealias Visitor = (JSONAnswer, [Int]) throws -> Void

    let noun: String
    /// The operand of `show`, and a value for its examples.
    let operand: (placeholder: String, example: String)
    /// Passes every page of the list to the visitor.
    let pages: @Sendable (Arguments, Visitor) throws -> Void
    let id: @Sendable (Row) -> String
    /// Other words for a row. They need not be unique, and letter case does not count.
    var names: @Sendable (Row) -> [String?] = { _ in [] }
    /// A name means a row that has ended, such as a revoked token, only if no other row has it.
    var hasEnded: @Sendable (Row) -> Bool = { _ in false }
    /// The resource and the parameter of a compatible `read`, for a token that may read but not list.
    var reading: (resource: String, key: String)?

    /// The one row that the first operand means, in the listings that the token may see. An id wins
    /// over a name.
    static func find(in listings: [Listing], _ arguments: Arguments) throws -> (
        id: String, row: Row
    ) {
        let word: String = arguments.positional[0]
        var matches: [(listing: Listing, row: Row)] = []
        var denials: [CommandFailure] = []
        for listing in listings {
            do {
                matches += try listing.rows(named: word, mayRead: listings.count == 1, arguments)
                    .map { (listing, $0) }
            } catch let failure as CommandFailure where failure.isDenied {
                denials.append(failure)
            }
        }
        if matches.isEmpty, let denial = denials.first { throw denial }
        let exact = matches.filter { $0.listing.id($0.row) == word }
        let current = matches.filter { !$0.listing.hasEnded($0.row) }
        guard let best = [exact, current, matches].first(where: { !$0.isEmpty }) else {
            // The word is not repeated, because it may be a token's secret.
            let nouns: String = listings.map(\.noun).joined(separator: " or ")
            throw CommandFailure(
                .refused, "no \(nouns) has this id or name: see `daybook \(listings[0].noun) list`")
        }
        guard best.count == 1 else { throw ambiguity(word, best) }
        return (best[0].listing.id(best[0].row), best[0].row)
    }

    private func rows(named word: String, mayRead: Bool, _ arguments: Arguments) throws -> [Row] {
        var rows: [Row] = []
        do {
            try pages(arguments) { response, objects in
                rows += objects.map { Row(response: response, object: $0) }.filter { row in
                    id(row) == word || names(row).contains { $0?.lowercased() == word.lowercased() }
                }
            }
        } catch let failure as CommandFailure where failure.isDenied {
            guard mayRead, let reading else { throw failure }
            var body: JSONObject = [:]
            body.add(reading.key, word)
            do {
                let response = try DirectoryCall.call(reading.resource, "read", body, arguments)
                return [Row(response: response, object: try DirectoryCall.data(response))]
            } catch let refusal as CommandFailure where refusal.code == .refused {
                // A read knows no names, so the row may still exist.
                throw failure
            }
        }
        return rows
    }

    /// Candidates that an error names. Further ones are counted.
    private static let namedCandidates: Int = 10

    private static func ambiguity(
        _ word: String, _ matches: [(listing: Listing, row: Row)]
    ) -> UsageError {
        let candidates: [String] = matches.prefix(namedCandidates).map { listing, row in
            let owner: String? = row.name("email") ?? row.name("application")
            let hints: [String] =
                [owner].compactMap(\.self).filter { !listing.id(row).hasPrefix($0 + "/") }
                + ["created_at", "opened_at"].compactMap { row.name($0).map(SinkCommand.seconds) }
            return "\(listing.noun) \(listing.id(row))"
                + (hints.isEmpty ? "" : " (\(hints.joined(separator: ", ")))")
        }
        let others: Int = matches.count - candidates.count
        return UsageError(
            "\"\(word)\" fits more than one, so give its id: \(candidates.joined(separator: "; "))"
                + (others > 0 ? "; and \(others) more" : ""))
    }
}

extension Arguments {
    /// These arguments with an id in place of a name as the first operand.
    ///
    /// What a gateway understands by itself is not looked up, so that it needs no permission to
    /// list: 16 hexadecimal digits, and a word with one of the characters in `unlessItHas`.
    func resolvingName(in listings: [Listing], unlessItHas marks: String = "") throws -> Arguments {
        let word: String = positional[0]
        let isID: Bool = word.utf8.count == 16 && word.allSatisfy(\.isHexDigit)
        guard !isID, !word.utf8.contains(where: marks.utf8.contains) else { return self }
        var resolved: Arguments = self
        do {
            resolved.positional[0] = try Listing.find(in: listings, self).id
        } catch let failure as CommandFailure where failure.isDenied {
            throw CommandFailure(
                .refused, "give the id, because this token may not look up a name: \(failure)")
        }
        return resolved
    }
}
