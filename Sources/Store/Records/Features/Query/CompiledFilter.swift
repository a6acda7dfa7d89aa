import Bytes

/// The only code that decides whether a record matches. It is made once for a slice or a reader.
///
/// The expression becomes a list of tests, each with the test that follows when it holds and when it
/// does not. Operands that do not read the notes come first.
package struct CompiledFilter: Sendable {
    /// A term without references, so that reading one costs no reference counting.
    private enum Test: Sendable {
        /// The numbers are indexes into `texts`, `patterns` and `members`.
        case word(text: Int, pattern: Int)
        case text(Int)
        /// A range of `values`.
        case exact(AttributeValue.Attribute, Range<Int>)
        case pattern(AttributeValue.Attribute, Int)
        case member(Int)
        case duration(ClosedRange<UInt64>)
        case started(ClosedRange<Timestamp>)
        case recorded(ClosedRange<Timestamp>)
        case outcome(EventOutcome)
        case finished
        case alertsSuppressed
        /// The token's id is this range of `values`.
        case writtenBy(Range<Int>)
    }

    private struct Step: Sendable {
        let test: Test
        /// An earlier step, `accepted` or `rejected`.
        let ifTrue: Int
        let ifFalse: Int
    }

    private static let accepted: Int = -1
    private static let rejected: Int = -2
    /// The work of any test, beside the bytes that it may read.
    private static let stepWork: Int = 8

    private let resources: EventFilter.Resources
    private let reach: EventReach
    private var steps: [Step] = []
    private var first: Int = CompiledFilter.accepted
    private var texts: [TextCondition] = []
    private var patterns: [TextPattern] = []
    /// Alternatives with one path share one reading of the notes.
    private var members: [(first: NoteMember, others: [NoteMember])] = []
    private var values: [UInt8] = []

    package init(_ filter: EventFilter) {
        self.init(filter.expression, of: filter.resources, within: filter.reach)
    }

    /// Accepts the audit events of all applications that match.
    package init(_ expression: QueryExpression) {
        self.init(expression, of: .auditEvents, within: .all)
    }

    private init(
        _ expression: QueryExpression, of resources: EventFilter.Resources, within reach: EventReach
    ) {
        self.resources = resources
        self.reach = reach
        first = compile(expression, ifTrue: Self.accepted, ifFalse: Self.rejected)
    }

    // MARK: Compiling

    /// Returns the step at which the expression begins.
    private mutating func compile(_ expression: QueryExpression, ifTrue: Int, ifFalse: Int) -> Int {
        switch expression {
        case .all(let operands):
            var next: Int = ifTrue
            for operand in Self.cheapFirst(operands).reversed() {
                next = compile(operand, ifTrue: next, ifFalse: ifFalse)
            }
            return next
        case .any(let operands):
            var next: Int = ifFalse
            var paths: [[[UInt8]]: Int] = [:]
            for operand in Self.cheapFirst(operands).reversed() {
                if case .term(.member(let member)) = operand {
                    if let index = paths[member.path] {
                        members[index].others.append(member)
                        continue
                    }
                    paths[member.path] = members.count
                }
                next = compile(operand, ifTrue: ifTrue, ifFalse: next)
            }
            return next
        case .not(let operand): return compile(operand, ifTrue: ifFalse, ifFalse: ifTrue)
        case .term(let term):
            let test: Test = compile(term)
            steps.append(Step(test: test, ifTrue: ifTrue, ifFalse: ifFalse))
            return steps.count - 1
        }
    }

    private static func cheapFirst(_ operands: [QueryExpression]) -> [QueryExpression] {
        operands.filter { $0.scanCount == 0 } + operands.filter { $0.scanCount > 0 }
    }

    private mutating func compile(_ term: QueryTerm) -> Test {
        switch term {
        case .word(let text):
            texts.append(text)
            patterns.append(TextPattern(parts: [text.folded]))
            return .word(text: texts.count - 1, pattern: patterns.count - 1)
        case .text(let text):
            texts.append(text)
            return .text(texts.count - 1)
        case .exact(let attribute, let value):
            values += value
            return .exact(attribute, (values.count - value.count)..<values.count)
        case .pattern(let attribute, let pattern):
            patterns.append(pattern)
            return .pattern(attribute, patterns.count - 1)
        case .member(let member):
            members.append((member, []))
            return .member(members.count - 1)
        case .duration(let range): return .duration(range)
        case .started(let range): return .started(range)
        case .recorded(let range): return .recorded(range)
        case .outcome(let outcome): return .outcome(outcome)
        case .finished: return .finished
        case .alertsSuppressed: return .alertsSuppressed
        case .writtenBy(let id):
            let start = values.count
            values += id.description.utf8
            return .writtenBy(start..<values.count)
        }
    }

    // MARK: Evaluating

    /// Whether `record`, which is in `bytes`, matches.
    package func accepts(_ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp) -> Bool
    {
        var work: Int = 0
        return accepts(record, in: bytes, recordedAt: recordedAt, work: &work)
    }

    /// The same, and adds to `work` about as many bytes as the tests had to read.
    package func accepts(
        _ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp, work: inout Int
    ) -> Bool {
        switch resources {
        case .auditEvents: guard record.resource == .auditEvent else { return false }
        case .administration: guard record.resource == .administration else { return false }
        case .allAdministration where record.resource == .administration:
            return reach.accepts(record, in: bytes)
        case .all, .allAdministration: break
        }
        guard reach.accepts(record, in: bytes) else { return false }
        var outcome: EventOutcome?
        var next: Int = first
        while next >= 0 {
            let step: Step = steps[next]
            work += Self.stepWork
            let holds: Bool = evaluate(step.test, record, bytes, recordedAt, &outcome, &work)
            next = holds ? step.ifTrue : step.ifFalse
        }
        return next == Self.accepted
    }

    /// `outcome` keeps the record's outcome once a test has needed it.
    @inline(__always)
    private func evaluate(
        _ test: Test, _ record: RecordView, _ bytes: Span<UInt8>, _ recordedAt: Timestamp,
        _ outcome: inout EventOutcome?, _ work: inout Int
    ) -> Bool {
        switch test {
        case .word(let text, let pattern):
            work += record.canonical.count
            return texts[text].accepts(record, in: bytes)
                || patterns[pattern].matches(record.uniqueID, of: bytes, hasEscapes: false)
        case .text(let text):
            work += record.canonical.count
            return texts[text].accepts(record, in: bytes)
        case .exact(let attribute, let value):
            guard let range = record.range(of: attribute) else { return false }
            return bytes.equals(values.span.extracting(value), in: range)
        case .pattern(let attribute, let pattern):
            guard let range = record.range(of: attribute) else { return false }
            work += range.count
            return patterns[pattern].matches(range, of: bytes, hasEscapes: false)
        case .member(let member):
            guard let notes = record.notes else { return false }
            work += notes.count * (1 + members[member].others.count)
            return members[member].first.matches(
                bytes.extracting(notes), or: members[member].others)
        case .duration(let range):
            guard record.stoppedAt != .absent else { return false }
            let microseconds: Int64 = record.stoppedAt.microseconds &- record.startedAt.microseconds
            return range.contains(UInt64(clamping: microseconds))
        case .started(let range): return range.contains(record.startedAt)
        case .recorded(let range): return range.contains(recordedAt)
        case .outcome(let wanted):
            if outcome == nil, record.resource == .auditEvent {
                work += record.notes?.count ?? 0
                outcome = EventOutcome(of: record, in: bytes)
            }
            return outcome == wanted
        case .finished: return record.stopTime != nil
        case .alertsSuppressed: return record.suppressesAlerts
        case .writtenBy(let id):
            return bytes.equals(values.span.extracting(id), in: record.writtenBy)
        }
    }
}
