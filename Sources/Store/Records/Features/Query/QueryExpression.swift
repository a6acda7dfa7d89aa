/// Conditions on one revision of an event. Queries, filters and search terms all become such a tree.
package indirect enum QueryExpression: Equatable, Sendable {
    /// True without operands.
    case all([QueryExpression])
    /// False without operands.
    case any([QueryExpression])
    case not(QueryExpression)
    case term(QueryTerm)

    /// The parts that must all hold. None of them is an `all`.
    package var conjuncts: [QueryExpression] {
        guard case .all(let operands) = self else { return [self] }
        return operands.flatMap(\.conjuncts)
    }

    /// Every leaf, from left to right.
    package var terms: [QueryTerm] {
        switch self {
        case .all(let operands), .any(let operands): operands.flatMap(\.terms)
        case .not(let operand): operand.terms
        case .term(let term): [term]
        }
    }

    /// The result for a set of events, given the result of each term. nil means that it is unknown, or
    /// differs between the events.
    package func result(given known: (QueryTerm) -> Bool?) -> Bool? {
        switch self {
        case .all(let operands): Self.result(of: operands, decidedBy: false, known)
        case .any(let operands): Self.result(of: operands, decidedBy: true, known)
        case .not(let operand): operand.result(given: known).map { !$0 }
        case .term(let term): known(term)
        }
    }

    private static func result(
        of operands: [QueryExpression], decidedBy deciding: Bool, _ known: (QueryTerm) -> Bool?
    ) -> Bool? {
        var isKnown: Bool = true
        for operand in operands {
            let result: Bool? = operand.result(given: known)
            if result == deciding { return deciding }
            if result == nil { isKnown = false }
        }
        return isKnown ? !deciding : nil
    }

    /// Whether it says no more than `EventFilter.recordedSince` and `recordedUntil` can.
    var isRecordingPeriod: Bool {
        switch self {
        case .all(let operands): operands.allSatisfy(\.isRecordingPeriod)
        case .term(.recorded): true
        case .any, .not, .term: false
        }
    }

    /// How many of its terms may read all of an event's notes.
    package var scanCount: Int { terms.count(where: \.scansNotes) }
}

/// One condition. It is false for an event that lacks the attribute.
package enum QueryTerm: Equatable, Sendable {
    /// The text occurs in one of the condition's attributes, or is the whole unique_id.
    case word(TextCondition)
    /// The text occurs in one of the condition's attributes.
    case text(TextCondition)
    /// The attribute has these bytes.
    case exact(AttributeValue.Attribute, [UInt8])
    case pattern(AttributeValue.Attribute, TextPattern)
    case member(NoteMember)
    /// Microseconds from start_time to stop_time; 0 if the stop is earlier.
    case duration(ClosedRange<UInt64>)
    case started(ClosedRange<Timestamp>)
    case recorded(ClosedRange<Timestamp>)
    /// Administrative events have no outcome.
    case outcome(EventOutcome)
    /// The event has a stop_time.
    case finished
    /// The revision was posted without alerts.
    case alertsSuppressed
    /// This token wrote the revision.
    case writtenBy(TokenID)

    /// The condition of a word or phrase.
    package var textCondition: TextCondition? {
        switch self {
        case .word(let text), .text(let text): text
        default: nil
        }
    }

    var scansNotes: Bool {
        switch self {
        case .word(let text), .text(let text): text.attributes.contains(.notes)
        case .member, .outcome: true
        case .exact, .pattern, .duration, .started, .recorded, .finished, .alertsSuppressed,
            .writtenBy:
            false
        }
    }
}

/// How a value must relate to the operand of a term. The number is the wire's.
package enum QueryComparison: UInt8, CaseIterable, Sendable {
    case less = 0
    case lessOrEqual = 1
    case greaterOrEqual = 2
    case greater = 3

    package var symbol: String {
        switch self {
        case .less: "<"
        case .lessOrEqual: "<="
        case .greaterOrEqual: ">="
        case .greater: ">"
        }
    }

    /// `order` is negative, zero or positive as the value is below, at or above the operand.
    func accepts(order: Int) -> Bool {
        switch self {
        case .less: order < 0
        case .lessOrEqual: order <= 0
        case .greaterOrEqual: order >= 0
        case .greater: order > 0
        }
    }

    /// The values that compare so with all of `operand`; nil if there are none.
    package func range<Value: FixedWidthInteger>(_ operand: ClosedRange<Value>) -> ClosedRange<
        Value
    >? {
        let (first, last): (Value, Value) = (operand.lowerBound, operand.upperBound)
        switch self {
        case .less: return first == Value.min ? nil : Value.min...(first - 1)
        case .lessOrEqual: return Value.min...last
        case .greaterOrEqual: return first...Value.max
        case .greater: return last == Value.max ? nil : (last + 1)...Value.max
        }
    }
}

extension QueryExpression {
    /// These take nil for an empty range, which no event is in.
    package static func duration(_ microseconds: ClosedRange<UInt64>?) -> QueryExpression {
        microseconds.map { .term(.duration($0)) } ?? .any([])
    }

    package static func time(_ microseconds: ClosedRange<Int64>?, isRecorded: Bool)
        -> QueryExpression
    {
        guard let microseconds else { return .any([]) }
        let first = Timestamp(microseconds: microseconds.lowerBound)
        let last = Timestamp(microseconds: microseconds.upperBound)
        return .term(isRecorded ? .recorded(first...last) : .started(first...last))
    }
}
