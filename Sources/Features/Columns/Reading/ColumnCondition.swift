import Bytes
import Records

// Invariant: where a condition is certain of a row, `CompiledFilter` accepts its record, and where the
// row is not even possible, it does not.

/// A `QueryExpression` in terms of columns.
///
/// Columns decide most conditions alone. For members of notes and for `id:` they only narrow the
/// candidates, whose records are then read. So `notes.rows:>1000` reads every record with `rows` in its
/// notes, and `notes.order:1200` only those that also have `1200`, or a number with an exponent. No
/// column holds the writer: `written_by` skips segments by their summaries, and reads the records that
/// the other conditions leave.
///
/// A `search.term` also looks inside unique_ids. Each block therefore stores them, at about 20 bytes a
/// run for UUIDs. They are read only if they have all the term's bytes between them. Bloom filters for
/// their parts would be about as large as random ids.
indirect enum ColumnCondition {
    case all([ColumnCondition])
    case any([ColumnCondition])
    case not(ColumnCondition)
    /// Where this holds the record decides, and elsewhere the result is false.
    case candidate(ColumnCondition)
    case flag(RowFlag)
    case range(Column, ClosedRange<UInt64>)
    /// The test is run once for each value of the dictionary.
    case value(Column, (Span<UInt8>) -> Bool)
    /// The block's unique_ids have all these bytes between them.
    case idBytes(ByteSet)
    /// The unique_id has this folded text.
    case ids([UInt8])
    /// A folded text with its `GramFilter.hashes`.
    case notes([UInt8], hashes: [Int])

    /// The filter's expression and reach, for audit events.
    init(_ filter: EventFilter) {
        let reach: EventReach = filter.reach
        let isReached: ColumnCondition = .value(.owner) { (owner: Span<UInt8>) -> Bool in
            guard owner.count >= 3 else { return false }
            let number: UInt16 = owner.littleEndian(at: 1)
            return reach.acceptsAuditEvent(
                foreignOwner: owner[0] == 0 ? nil : number,
                application: owner.extracting(3..<owner.count))
        }
        let condition = ColumnCondition(expression: filter.expression)
        self = reach.auditEvents == .all ? condition : .all([isReached, condition])
    }

    private init(expression: QueryExpression) {
        switch expression {
        case .all(let operands): self = .all(Self.cheapFirst(operands))
        case .any(let operands): self = .any(Self.cheapFirst(operands))
        case .not(let operand): self = .not(ColumnCondition(expression: operand))
        case .term(let term): self = Self.condition(of: term)
        }
    }

    private static func cheapFirst(_ operands: [QueryExpression]) -> [ColumnCondition] {
        let ordered: [QueryExpression] =
            operands.filter { $0.scanCount == 0 } + operands.filter { $0.scanCount > 0 }
        return ordered.map { ColumnCondition(expression: $0) }
    }

    private static func condition(of term: QueryTerm) -> ColumnCondition {
        switch term {
        case .word(let text): return .any(places(of: text) + [id(text.folded)])
        case .text(let text): return .any(places(of: text))
        case .exact(let attribute, let bytes):
            guard let column = Column(attribute) else { return id(bytes) }
            return .value(column) { $0.equals(bytes.span, in: 0..<$0.count) }
        case .pattern(let attribute, let pattern):
            if let column = Column(attribute) { return .value(column) { pattern.matches($0) } }
            guard pattern.hasWildcard else { return id(pattern.parts[0]) }
            return .candidate(.all(pattern.parts.filter { !$0.isEmpty }.map(inID)))
        case .member(let member):
            var texts: [ColumnCondition] = member.requiredTexts.filter { !$0.isEmpty }.map(inNotes)
            if let digits = member.plainDigits {
                texts.insert(.any([.flag(.exponent), inNotes(digits)]), at: 0)
            }
            return .candidate(.any([.all(texts), .flag(.irregular)]))
        case .duration(let range):
            let isRegular: ColumnCondition = .not(.flag(.irregular))
            return .any([
                .all([.flag(.finished), isRegular, .range(.duration, range)]),
                .candidate(.flag(.irregular)),
            ])
        case .started(let range): return time(.startedAt, range)
        case .recorded(let range): return time(.recordedAt, range)
        case .outcome(.ok): return .not(.any([.flag(.failed), .flag(.running)]))
        case .outcome(.failed): return .flag(.failed)
        case .outcome(.running): return .flag(.running)
        case .finished: return .flag(.finished)
        case .alertsSuppressed, .writtenBy: return .candidate(.all([]))
        }
    }

    /// One condition for each way in which the text can be found.
    private static func places(of text: TextCondition) -> [ColumnCondition] {
        let columns: [(TextCondition.Attributes, Column)] = [
            (.scriptName, .scriptName), (.hostName, .hostName), (.fileName, .fileName),
            (.updatedIn, .updatedIn),
        ]
        var places: [ColumnCondition] = []
        for (attribute, column) in columns where text.attributes.contains(attribute) {
            places.append(.value(column) { text.isFound(inValue: $0) })
        }
        if text.attributes.contains(.uniqueID) {
            let id: ColumnCondition = inID(text.folded)
            places.append(text.wordEnds.isEmpty ? id : .candidate(id))
        }
        guard text.attributes.contains(.notes) else { return places }
        // A text with a backslash is also looked for in the notes as they were sent.
        if text.folded.contains(UInt8(ascii: "\\")) { places.append(.candidate(.flag(.escaped))) }
        let notes = inNotes(text.folded)
        return places + [
            .candidate(.flag(.irregular)), text.wordEnds.isEmpty ? notes : .candidate(notes),
        ]
    }

    private static func inNotes(_ text: [UInt8]) -> ColumnCondition {
        let folded: [UInt8] = FoldedText.bytes(of: text)
        return .notes(folded, hashes: GramFilter.hashes(of: folded))
    }

    private static func id(_ text: [UInt8]) -> ColumnCondition {
        let folded: [UInt8] = FoldedText.bytes(of: text)
        let hash = UInt64(CRC32C.checksum(folded.span))
        return .candidate(.all([.idBytes(ByteSet(folded)), .range(.idHash, hash...hash)]))
    }

    private static func inID(_ text: [UInt8]) -> ColumnCondition {
        let folded: [UInt8] = FoldedText.bytes(of: text)
        return .all([
            .idBytes(ByteSet(folded)), .any([.ids(folded), .candidate(.flag(.irregular))]),
        ])
    }

    private static func time(_ column: Column, _ range: ClosedRange<Timestamp>) -> ColumnCondition {
        let first: UInt64 = IntegerColumn.number(ofTime: range.lowerBound.microseconds)
        return .range(column, first...IntegerColumn.number(ofTime: range.upperBound.microseconds))
    }
}
