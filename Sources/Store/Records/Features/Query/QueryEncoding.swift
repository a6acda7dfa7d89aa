package import Bytes

// The wire form of an expression: its nodes in prefix order (docs/internals/peer-protocol.md).

private enum NodeTag: UInt8 {
    case all = 1
    case any = 2
    case not = 3
    case word = 4
    case text = 5
    case exact = 6
    case pattern = 7
    case memberMatches = 8
    case memberCompares = 9
    case duration = 10
    case started = 11
    case recorded = 12
    case outcome = 13
    case finished = 14
    case alertsSuppressed = 15
    case writtenBy = 16
}

extension QueryExpression {
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    package func append(to output: inout [UInt8]) {
        switch self {
        case .all(let operands): Self.append(.all, operands, to: &output)
        case .any(let operands): Self.append(.any, operands, to: &output)
        case .not(let operand):
            output.append(NodeTag.not.rawValue)
            operand.append(to: &output)
        case .term(let term): term.append(to: &output)
        }
    }

    private static func append(
        _ tag: NodeTag, _ operands: [QueryExpression], to output: inout [UInt8]
    ) {
        output.append(tag.rawValue)
        output.append(littleEndian: UInt16(clamping: operands.count))
        for operand in operands { operand.append(to: &output) }
    }

    /// Reads an expression, and refuses one that is larger than a query within its limits can be.
    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var decoder = QueryDecoder(cursor: cursor)
        self = try decoder.expression(bytes, depth: 1)
        cursor = decoder.cursor
    }
}

extension QueryTerm {
    fileprivate func append(to output: inout [UInt8]) {
        switch self {
        case .word(let text):
            output += [NodeTag.word.rawValue, text.code]
            output.append(counted: text.folded)
        case .text(let text):
            output += [NodeTag.text.rawValue, text.code]
            output.append(counted: text.folded)
        case .exact(let attribute, let value):
            output += [NodeTag.exact.rawValue, attribute.rawValue]
            output.append(counted: value)
        case .pattern(let attribute, let pattern):
            output += [NodeTag.pattern.rawValue, attribute.rawValue]
            Self.append(pattern.parts, to: &output)
        case .member(let member): Self.append(member, to: &output)
        case .duration(let range):
            output.append(NodeTag.duration.rawValue)
            output.append(littleEndian: range.lowerBound)
            output.append(littleEndian: range.upperBound)
        case .started(let range): Self.append(.started, range, to: &output)
        case .recorded(let range): Self.append(.recorded, range, to: &output)
        case .outcome(let outcome): output += [NodeTag.outcome.rawValue, outcome.rawValue]
        case .finished: output.append(NodeTag.finished.rawValue)
        case .alertsSuppressed: output.append(NodeTag.alertsSuppressed.rawValue)
        case .writtenBy(let id):
            output.append(NodeTag.writtenBy.rawValue)
            output.append(littleEndian: id.value)
        }
    }

    private static func append(_ member: NoteMember, to output: inout [UInt8]) {
        switch member.test {
        case .matches(let pattern):
            output.append(NodeTag.memberMatches.rawValue)
            append(member.path, to: &output)
            append(pattern.parts, to: &output)
        case .compares(let comparison, let number):
            output.append(NodeTag.memberCompares.rawValue)
            append(member.path, to: &output)
            output.append(comparison.rawValue)
            output.append(counted: number)
        }
    }

    private static func append(_ texts: [[UInt8]], to output: inout [UInt8]) {
        output.append(littleEndian: UInt16(clamping: texts.count))
        for text in texts { output.append(counted: text) }
    }

    private static func append(
        _ tag: NodeTag, _ range: ClosedRange<Timestamp>, to output: inout [UInt8]
    ) {
        output.append(tag.rawValue)
        output.append(littleEndian: range.lowerBound.microseconds)
        output.append(littleEndian: range.upperBound.microseconds)
    }
}

private struct QueryDecoder {
    /// Filters that exist only as terms, such as `outcome`, come on top of a query's own.
    private static let termLimit: Int = QueryLimits.terms + 16
    /// An operator has two operands or more, and each node may be negated.
    private static let nodeLimit: Int = 4 * termLimit
    /// Each level of parentheses holds an OR of ANDs of negations.
    private static let depthLimit: Int = 4 * QueryLimits.nesting
    /// Limit on the bytes of all values, plus one each. A pasted JSON member has three spellings.
    private static let valueByteLimit: Int = 4 * QueryLimits.bytes

    var cursor: ByteCursor
    private var termCount: Int = 0
    private var nodeCount: Int = 0
    private var valueBytes: Int = 0

    init(cursor: ByteCursor) { self.cursor = cursor }

    private var defect: ByteDefect { ByteDefect(offset: cursor.offset) }

    mutating func expression(_ bytes: Span<UInt8>, depth: Int) throws(ByteDefect) -> QueryExpression
    {
        nodeCount += 1
        guard depth <= Self.depthLimit, nodeCount <= Self.nodeLimit else { throw defect }
        let tag: NodeTag = try code(bytes)
        if tag == .not { return .not(try expression(bytes, depth: depth + 1)) }
        guard tag == .all || tag == .any else { return .term(try term(tag, bytes)) }
        var operands: [QueryExpression] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt16.self)) {
            operands.append(try expression(bytes, depth: depth + 1))
        }
        return tag == .all ? .all(operands) : .any(operands)
    }

    private mutating func term(_ tag: NodeTag, _ bytes: Span<UInt8>) throws(ByteDefect) -> QueryTerm
    {
        termCount += 1
        guard termCount <= Self.termLimit else { throw defect }
        switch tag {
        case .all, .any, .not: throw defect
        case .word: return .word(try text(bytes))
        case .text: return .text(try text(bytes))
        case .exact: return .exact(try code(bytes), try value(bytes))
        case .pattern: return .pattern(try code(bytes), try pattern(bytes))
        case .memberMatches, .memberCompares: return .member(try member(tag, bytes))
        case .duration:
            let first: UInt64 = try cursor.integer(bytes)
            let last: UInt64 = try cursor.integer(bytes)
            guard first <= last else { throw defect }
            return .duration(first...last)
        case .started, .recorded:
            let first = Timestamp(microseconds: try cursor.integer(bytes))
            let last = Timestamp(microseconds: try cursor.integer(bytes))
            guard first <= last else { throw defect }
            return tag == .started ? .started(first...last) : .recorded(first...last)
        case .outcome: return .outcome(try code(bytes))
        case .finished: return .finished
        case .alertsSuppressed: return .alertsSuppressed
        case .writtenBy: return .writtenBy(TokenID(try cursor.integer(bytes, as: UInt64.self)))
        }
    }

    private mutating func code<Code: RawRepresentable>(
        _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> Code where Code.RawValue == UInt8 {
        guard let code = Code(rawValue: try cursor.integer(bytes, as: UInt8.self)) else {
            throw defect
        }
        return code
    }

    private mutating func value(_ bytes: Span<UInt8>) throws(ByteDefect) -> [UInt8] {
        let range: Range<Int> = try cursor.counted(bytes)
        valueBytes += 1 + range.count
        guard valueBytes <= Self.valueByteLimit else { throw defect }
        return bytes.copy(range)
    }

    private mutating func text(_ bytes: Span<UInt8>) throws(ByteDefect) -> TextCondition {
        let code: UInt8 = try cursor.integer(bytes)
        let text: [UInt8] = try value(bytes)
        guard !text.isEmpty else { throw defect }
        return TextCondition(folded: text, code: code)
    }

    private mutating func pattern(_ bytes: Span<UInt8>) throws(ByteDefect) -> TextPattern {
        var parts: [[UInt8]] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt16.self)) { parts.append(try value(bytes)) }
        guard !parts.isEmpty else { throw defect }
        return TextPattern(parts: parts)
    }

    private mutating func member(
        _ tag: NodeTag, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> NoteMember {
        let nameCount: UInt16 = try cursor.integer(bytes)
        guard nameCount <= NoteMember.nameLimit else { throw defect }
        var path: [[UInt8]] = []
        for _ in 0..<nameCount { path.append(bytes.copy(try cursor.counted(bytes))) }
        let test: NoteMember.Test
        if tag == .memberMatches {
            test = .matches(try pattern(bytes))
        } else {
            test = .compares(try code(bytes), try value(bytes))
        }
        guard let member = NoteMember(path: path, test: test) else { throw defect }
        return member
    }
}
