import ExportFormat
import JSON
import PeerWire
import Queries
import Records
import Times

// Invariants:
// - it has no deadline, so an incomplete list is never taken for the whole
// - all parts are read up to the same sequence
// - a row that cannot be read fails the whole preview, so that nothing is erased

/// The events that the query of an erasure selects: each part of its `ErasurePlan` is read in turn.
struct ErasurePreview: SliceReport {
    private struct Match {
        let part: Int
        let sequence: UInt64
    }

    /// The memory counted for each event, excluding its unique_id and its matches.
    private static let eventBytes: Int = 96

    private let plan: ErasurePlan
    private let texts: [String]
    private let understood: String
    /// The excluded names that have not been looked for yet. One that no event has protects nothing.
    private var exclusions: [QueryTerm]
    private var warnings: [String] = []
    private var part: Int = 0
    private var from: Sequence = .zero
    private var end: Sequence?
    /// Only events that the parts after `part` can still make match.
    private var events: [[UInt8]: [Match]] = [:]
    /// Counted after the last part.
    private var share: SelectionShare?
    private var isMalformed: Bool = false
    private(set) var heldBytes: Int = 0

    init(_ query: ErasureQuery) {
        plan = ErasurePlan(query.expression)
        texts = query.quoted.texts
        understood = query.understood
        exclusions = Self.excludedNames(in: query.expression, isNegated: false)

    }

    private static func excludedNames(in expression: QueryExpression, isNegated: Bool)
        -> [QueryTerm]
    {
        switch expression {
        case .all(let operands), .any(let operands):
            operands.flatMap { excludedNames(in: $0, isNegated: isNegated) }
        case .not(let operand): excludedNames(in: operand, isNegated: !isNegated)
        case .term(let term):
            if case .pattern(_, let name) = term, isNegated, !name.hasWildcard {
                [term]
            } else {
                []
            }
        }
    }

    var isOver: Bool { isMalformed || part == plan.parts.count && share?.isOver != false }
    var skipsDamage: Bool { share != nil }
    var auditDetails: [UInt8]? { ErasureListing.details }

    func question(_ filter: EventFilter) -> SliceRequest {
        if let share { return share.question(reach: filter.reach) }
        let probe = exclusions.first.map {
            ErasurePlan.Part(expression: .term($0), scope: .anyRevision)
        }
        return (probe ?? plan.parts[part]).request(reach: filter.reach, from: from, until: end)
    }

    func reportsMissing(in question: SliceRequest) -> Bool { exclusions.isEmpty && share == nil }

    mutating func take(_ slice: Slice, end: Sequence) {
        self.end = end
        share?.take(slice)
        guard share == nil else { return }
        if let exclusion = exclusions.first {
            from = max(from, slice.head.next)
            guard !slice.rows.isEmpty || from >= end else { return }
            if slice.rows.isEmpty {
                warnings.append(
                    "NOT \(QueryExpression.term(exclusion).text(TimeReading())) spares nothing, because no event has "
                        + "that whole name: a part of one needs stars, outside any quotes")
            }
            // One warning stops an erasure, and each takes a reading of the whole log.
            (exclusions, from) = (warnings.isEmpty ? Array(exclusions.dropFirst()) : [], .zero)
            return
        }

        for line in slice.rows.split(separator: 0x0A)
        where !add(ErasureListing.withoutContent(Array(line))) {
            isMalformed = true
        }
        from = max(from, slice.head.next)
        guard from >= end else { return }
        (part, from) = (part + 1, .zero)
        events = events.filter { sequences(of: $0.value, in: plan.root) != nil }
        heldBytes = events.reduce(0) {
            $0 + Self.eventBytes + $1.key.count + $1.value.count * MemoryLayout<Match>.stride
        }
        // Later parts need not be read if no event can match any more.
        if events.isEmpty, sequences(of: [], in: plan.root) == nil { part = plan.parts.count }
        if part == plan.parts.count { share = SelectionShare(selected: events.count, end: end) }
    }

    private mutating func add(_ line: [UInt8]) -> Bool {
        guard let row = try? JSONAnswer(parsing: line), case let root = row.document.root else {
            return false
        }
        if row.isTrue("erased", root) { return true }
        guard row.member("unique_id", root) != nil,
            let sequence = UInt64(row.text("sequence", root))
        else { return false }
        let id = Array(row.text("unique_id", root).utf8)
        if events[id] == nil {
            guard sequences(of: [], in: plan.root) != nil else { return true }
            heldBytes += Self.eventBytes + id.count
        }
        events[id, default: []].append(Match(part: part, sequence: sequence))
        heldBytes += MemoryLayout<Match>.stride
        return true
    }

    /// The revisions by which an event satisfies `step`; nil if it does not. Unread parts count as matching.
    private func sequences(of matches: [Match], in step: ErasurePlan.Step) -> [UInt64]? {
        switch step {
        case .part(let index):
            let found = matches.filter { $0.part == index }.map(\.sequence)
            return found.isEmpty && index < part ? nil : found
        case .all(let steps):
            let found = steps.compactMap { sequences(of: matches, in: $0) }
            return found.count == steps.count ? Array(found.joined()) : nil
        case .any(let steps):
            let found = steps.compactMap { sequences(of: matches, in: $0) }
            return found.isEmpty ? nil : Array(found.joined())
        }
    }

    /// A line with the query's texts and meaning, then one for each event, in the order of the log.
    func response(to search: SearchRun, requestID: String) throws(Refusal) -> Response {
        guard !isMalformed else { throw Refusal(.applicationCrash, "A node sent a malformed row.") }
        var head: JSONObject = [
            "texts": texts, "caution": share?.caution, "understood": understood,
            "warnings": warnings,
        ]
        // An expired event leaves nothing to erase, and only `share` skips damage.
        head += search.missing.intersection(.compacted).json
        var body = head.jsonBytes
        let rows = events.map {
            (id: $0.key, sequences: Set(sequences(of: $0.value, in: plan.root) ?? []).sorted())
        }
        for row in rows.sorted(by: { $0.sequences.lexicographicallyPrecedes($1.sequences) }) {
            body += "\n{\"unique_id\":".utf8
            JSONWriter.append(String(decoding: row.id, as: UTF8.self), to: &body)
            body +=
                ",\"sequences\":[\(row.sequences.map { String($0) }.joined(separator: ","))]}".utf8
        }
        return Response(status: 200, contentType: "application/x-ndjson", body: body + [0x0A])
    }
}
