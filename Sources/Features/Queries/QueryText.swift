package import Records
package import Times

extension QueryExpression {
    /// The query as it was understood: with every operator, and with absolute times in the reader's zone.
    /// Each word or phrase gets a star at the ends that `wordEnds` lacks.
    package func text(
        _ times: TimeReading, wordEnds: (TextCondition) -> WordEnds = { _ in .both }
    ) -> String {
        func nested(_ operand: QueryExpression) -> String {
            let text = operand.text(times, wordEnds: wordEnds)
            switch operand {
            case .all(let operands), .any(let operands):
                return operands.count > 1 ? "(\(text))" : text
            case .not, .term: return text
            }
        }
        switch self {
        case .all(let operands):
            return operands.isEmpty ? "id:*" : operands.map(nested).joined(separator: " AND ")
        case .any(let operands):
            return operands.isEmpty ? "NOT id:*" : operands.map(nested).joined(separator: " OR ")
        case .not(let operand): return "NOT " + nested(operand)
        case .term(let term): return term.text(times, term.textCondition.map(wordEnds) ?? .both)
        }
    }
}

extension QueryTerm {
    fileprivate func text(_ times: TimeReading, _ ends: WordEnds) -> String {
        func phrase(_ text: TextCondition) -> String {
            (ends.contains(.start) ? "" : "*") + EventQuery.quote(Self.string(text.folded))
                + (ends.contains(.end) ? "" : "*")
        }
        switch self {
        case .word(let text): return phrase(text)
        case .text(let text): return "notes:" + phrase(text)
        case .exact(let attribute, let value): return Self.text(attribute, [value])
        case .pattern(let attribute, let pattern): return Self.text(attribute, pattern.parts)
        case .member(let member):
            let path = member.path.map(Self.string).map {
                $0.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" } && !$0.isEmpty
                    ? $0 : EventQuery.quote($0)
            }
            let value =
                switch member.test {
                case .matches(let pattern): Wildcards.spell(pattern.parts.map(Self.string))
                case .compares(let comparison, let number): comparison.symbol + Self.string(number)
                }
            return "notes.\(path.joined(separator: ".")):\(value)"
        case .duration(let range):
            let bounds = Int64(clamping: range.lowerBound)...Int64(clamping: range.upperBound)
            return Self.text("duration", bounds, within: 0...Int64.max, Self.length)
        case .started(let range): return Self.text("started", range, times)
        case .recorded(let range): return Self.text("recorded", range, times)
        case .outcome(let outcome): return "outcome:\(outcome.name)"
        case .finished: return ValueHabit.finished
        case .alertsSuppressed: return "alerts_suppressed"
        case .writtenBy(let id): return "written_by=\(id)"
        }
    }

    private static func string(_ bytes: [UInt8]) -> String {
        String(decoding: bytes, as: UTF8.self)
    }

    private static func text(_ attribute: AttributeValue.Attribute, _ parts: [[UInt8]]) -> String {
        "\(QueryField.attribute(attribute).name):\(Wildcards.spell(parts.map(string)))"
    }

    private static func length(_ microseconds: Int64) -> String {
        guard !microseconds.isMultiple(of: 1_000_000) else {
            return DurationText.text(seconds: UInt64(microseconds / 1_000_000)).filter { $0 != " " }
        }
        return "\(microseconds / 1_000).\(String(1_000 + microseconds % 1_000).dropFirst())ms"
    }

    private static func text(_ name: String, _ range: ClosedRange<Timestamp>, _ times: TimeReading)
        -> String
    {
        let bounds = range.lowerBound.microseconds...range.upperBound.microseconds
        return text(name, bounds, within: Int64.min...Int64.max) { microseconds in
            let time = Timestamp(microseconds: microseconds)
            guard CivilTime.writable.contains(time), microseconds.isMultiple(of: 1_000_000),
                let offset = times.secondsAhead(at: time), offset.isMultiple(of: 60)
            else { return RFC3339.text(time) }
            return RFC3339.text(time, secondsAhead: offset).split(separator: " ").joined(
                separator: "T")
        }
    }

    /// Each bound gets the comparison with which its number is round.
    private static func text(
        _ name: String, _ range: ClosedRange<Int64>, within all: ClosedRange<Int64>,
        _ write: (Int64) -> String
    ) -> String {
        let (first, last) = (range.lowerBound, range.upperBound)
        var bounds: [String] = []
        if first > all.lowerBound || last == all.upperBound {
            let isExclusive = first > all.lowerBound && (first - 1).isMultiple(of: 1_000)
            bounds.append(isExclusive ? ">" + write(first - 1) : ">=" + write(first))
        }
        if last < all.upperBound {
            bounds.append(
                (last + 1).isMultiple(of: 1_000) ? "<" + write(last + 1) : "<=" + write(last))
        }
        return bounds.count == 1
            ? "\(name):\(bounds[0])" : "\(name):(\(bounds[0]) AND \(bounds[1]))"
    }
}
