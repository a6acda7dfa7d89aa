import Bytes
import Queries
import Records
import Times

// Also built into `tools/fuzz`, as its target `language`.

/// Reads any bytes as the text of a query, as its wire form, and as notes. Traps if an invariant fails.
enum LanguageTrial {
    private static let now = Timestamp(microseconds: 0)

    static func decode(_ bytes: [UInt8]) -> QueryExpression? {
        var cursor = ByteCursor(0..<bytes.count)
        guard let expression = try? QueryExpression(&cursor, bytes.span), cursor.remaining == 0
        else { return nil }
        return expression
    }

    /// Returns how many of the two forms were valid.
    @discardableResult
    static func run(_ input: [UInt8]) -> Int {
        var expressions: [QueryExpression] = []
        if let decoded = decode(input) {
            precondition(decoded.encoded == input, "the wire form has two spellings")
            expressions.append(decoded)
        }
        let text = String(decoding: input, as: UTF8.self)
        do throws(QueryError) {
            let query = try EventQuery(parsing: text, now: now, times: TimeReading())
            precondition(decode(query.expression.encoded) == query.expression, "a node refuses it")
            expressions.append(query.expression)
        } catch {
            precondition((1...text.unicodeScalars.count + 1).contains(error.position), "\(error)")
        }
        translate(
            text, isValid: (try? EventQuery(parsing: text, now: now, times: TimeReading())) != nil)
        for expression in expressions { evaluate(expression, on: input) }
        return expressions.count
    }

    /// `isValid`: release 0.3.0 took the text.
    private static func translate(_ text: String, isValid: Bool) {
        do throws(QueryError) {
            let typed = try TypedQuery(text, now: now, times: TimeReading())
            let stored = try? EventQuery(parsing: typed.text, now: now, times: TimeReading())
            precondition(stored == typed.query, "the stored text means something else: \(text)")
            precondition(typed.isTranslated || typed.text == text, "a silent change: \(text)")
            _ = typed.remark(isResultEmpty: true)
            _ = typed.query.expression.text(TimeReading())
        } catch {
            precondition(!isValid, "a valid query is refused: \(text)")
            precondition((1...text.unicodeScalars.count + 1).contains(error.position), "\(text)")
        }
    }

    private static func evaluate(_ expression: QueryExpression, on value: [UInt8]) {
        var filter = EventFilter()
        filter.require(expression)
        _ = CompiledFilter(filter)
        for term in expression.terms {
            if case .pattern(_, let pattern) = term { _ = pattern.matches(value.span) }
            if case .member(let member) = term { _ = member.matches(value.span) }
        }
    }
}
