package import Records
package import Times

// Invariants:
// - `text` is in the language of `EventQuery`, which is all that stored queries are ever read in
// - a query with a hint keeps the meaning that this language gives it

/// A query as somebody typed it, perhaps with the habits of Kibana, Splunk, SQL or GitHub.
package struct TypedQuery: Equatable, Sendable {
    /// Why a query may not select what was meant.
    package struct Hint: Equatable, Sendable, CustomStringConvertible {
        package let message: String
        /// The whole corrected query, if there is one.
        package let query: String?

        package var description: String { message + (query.map { "; try \($0)" } ?? "") }
    }

    /// The query that is run, after any translation from another tool's syntax.
    package let text: String
    package let query: EventQuery
    /// Whether `text` differs from what was typed.
    package let isTranslated: Bool
    package let hint: Hint?
    /// Whether it has AND and OR side by side, without parentheses.
    package let reliesOnPrecedence: Bool
    private let now: Timestamp?

    /// Without `now`, a relative time is an error.
    package init(
        _ typed: String, now: Timestamp?, times: TimeReading, isErasure: Bool = false
    ) throws(QueryError) {
        let habits = QueryHabits(try QueryScanner(typed), isResultEmpty: false)
        let (translated, doubt) = (habits.translation, habits.firstDoubt)
        let meant = Result { () throws(QueryError) in
            try EventQuery(parsing: translated, now: now, times: times, isErasure: isErasure)
        }
        (self.now, reliesOnPrecedence) = (now, habits.reliesOnPrecedence)
        if case .success(let query) = meant, doubt == nil {
            (text, self.query, isTranslated) = (translated, query, !habits.edits.isEmpty)
            hint = Self.contradiction(in: query.expression, times)
            return
        }
        let failure: QueryError? = if case .failure(let error) = meant { error } else { nil }
        do throws(QueryError) {
            query = try EventQuery(parsing: typed, now: now, times: times, isErasure: isErasure)
        } catch { throw habits.error(failure) ?? error }
        (text, isTranslated) = (typed, false)
        hint = Hint(
            message: doubt?.message ?? "this was read as text, because \(failure?.message ?? "")",
            query: Self.repair(translated, now: now, times: times))
    }

    /// A remark for the user, in one sentence; nil if the query means what it says.
    package func remark(isResultEmpty: Bool) -> String? {
        let parts: [String?] = [
            isTranslated
                ? "the query was read as \(text) (double quotes search for a text as it is)" : nil,
            hint(isResultEmpty: isResultEmpty)?.description,
        ]
        return parts == [nil, nil] ? nil : parts.compactMap(\.self).joined(separator: "; ")
    }

    /// Why a stored query may not select what was meant. It is never translated.
    package static func remark(onStored text: String) -> String? {
        guard let typed = try? TypedQuery(text, now: nil, times: TimeReading()) else { return nil }
        return typed.isTranslated
            ? "this older query is read literally; try \(typed.text)" : typed.hint?.description
    }

    /// An empty result also makes terms suspect that are often meant as they are written.
    package func hint(isResultEmpty: Bool) -> Hint? {
        guard hint == nil, isResultEmpty, let scanner = try? QueryScanner(text) else { return hint }
        for case .member(let member) in query.expression.terms where member.path.count == 1 {
            let name = String(decoding: member.path[0], as: UTF8.self)
            guard let advice = QueryField.advice(onMissing: name) else { continue }
            return Hint(message: "\(name) was looked for in the notes; \(advice)", query: nil)
        }
        // Before a digit, an unknown field is read as a part of the word.
        for case .word(let word) in query.expression.terms {
            guard word.folded.starts(with: "written_by:".utf8),
                let advice = QueryField.advice(onMissing: "written_by")
            else { continue }
            return Hint(message: "written_by: was looked for as text; \(advice)", query: nil)
        }
        let habits = QueryHabits(scanner, isResultEmpty: true)
        return habits.firstDoubt.map {
            Hint(
                message: $0.message,
                query: Self.repair(habits.translation, now: now, times: TimeReading()))
        }
    }

    /// Follows the suggestions of errors until the text is a query; nil if it does not become one.
    static func repair(_ text: String, now: Timestamp?, times: TimeReading) -> String? {
        var text = text
        for _ in 0..<4 {
            do throws(QueryError) {
                return try EventQuery(parsing: text, now: now, times: times).isBlank ? nil : text
            } catch {
                guard let suggestion = error.suggestion, var scanner = try? QueryScanner(text)
                else { return nil }
                scanner.offset = error.position - 1
                guard let value = try? scanner.timeValue() else { return nil }
                text = scanner.replacing([(value.start..<value.end, suggestion)])
            }
        }
        return nil
    }

    /// GitHub and Lucene take `host:a host:b` for either host.
    private static func contradiction(in expression: QueryExpression, _ times: TimeReading) -> Hint?
    {
        var isFound = false
        let either = withAlternatives(expression, &isFound)
        guard isFound else { return nil }
        return Hint(
            message: "no event has two values in one field, so AND and OR seem to be swapped",
            query: either.text(times))
    }

    private static func withAlternatives(_ expression: QueryExpression, _ isFound: inout Bool)
        -> QueryExpression
    {
        switch expression {
        case .term: return expression
        case .not(let operand): return .not(withAlternatives(operand, &isFound))
        case .any(let operands):
            // Every event is `-host:a OR -host:b`.
            let negated = operands.compactMap {
                if case .not(let operand) = $0 { operand } else { nil }
            }
            let pair = negated.first { one in negated.contains { excludes(one, $0) } }
            if let pair {
                isFound = true
                let both = negated.filter { $0 == pair || excludes(pair, $0) }.map {
                    QueryExpression.not($0)
                }
                let others = operands.filter { !both.contains($0) }
                return others.isEmpty ? .all(both) : .any([.all(both)] + others)
            }
            return .any(operands.map { withAlternatives($0, &isFound) })
        case .all:
            var groups: [[QueryExpression]] = []
            for operand in expression.conjuncts {
                if let index = groups.firstIndex(where: { excludes($0[0], operand) }) {
                    groups[index].append(operand)
                    isFound = true
                } else {
                    groups.append([withAlternatives(operand, &isFound)])
                }
            }
            let operands = groups.map { $0.count == 1 ? $0[0] : .any($0) }
            return operands.count == 1 ? operands[0] : .all(operands)
        }
    }

    private static func excludes(_ first: QueryExpression, _ second: QueryExpression) -> Bool {
        switch (first, second) {
        case (.term(.outcome(let one)), .term(.outcome(let other))): return one != other
        case (.term(.pattern(let field, let one)), .term(.pattern(let otherField, let other))):
            let value = other.parts[0]
            guard field == otherField, !one.hasWildcard, !other.hasWildcard else { return false }
            return !one.matches(value.span)
        default: return false
        }
    }
}
