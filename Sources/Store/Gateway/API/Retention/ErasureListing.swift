import Bytes
import JSON
import Queries
import Records

/// The rows of a replay with `purpose=erasure`. Its conditions are not recorded, so it shows only
/// what an erasure needs, and is no way to read events unseen.
enum ErasureListing {
    /// The details of its record.
    static let details: [UInt8] = JSONObject(["purpose": "erasure"]).jsonBytes

    private static let members: [StaticString] = [
        "unique_id", "erased", "expired", "first_sequence", "sequence", "revision", "recorded_at",
        "leaf_hash",
    ]

    static let purposes: [String] = ["erasure", "erasure-current"]

    /// Applies the rules of an erasure to a replay's filter.
    static func narrow(
        _ filter: inout EventFilter, by query: NativeQuery, until: Sequence?,
        _ faults: inout [ParameterFault]
    ) throws(Refusal) {
        let purpose = query.word("purpose") ?? ""
        if !purposes.contains(purpose) || filter.resources != .auditEvents {
            faults.append(ParameterFault("purpose", .unrecognized, "erasure, of audit events"))
        }
        // Any other replay ignores an empty condition, and so selects more.
        let isQueryBlank = query.isEmpty("q") || query.word("q")?.allSatisfy(\.isWhitespace) == true
        if isQueryBlank { faults.append(ParameterFault("q", .empty, "at least one condition")) }
        for name in EventCondition.all.map(\.name) + ["search.term"] where query.isEmpty(name) {
            faults.append(ParameterFault("\(name)", .empty, "at least one character"))
        }
        if let term = query.word("search.term"), let search = filter.search {
            filter.search = try ErasureQuery.condition(forTerm: term, in: search.attributes)
        }
        if purpose == "erasure-current" { filter.newestBefore = until ?? .greatest }
    }

    static func reduce(_ rows: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        var document = JSONDocument()
        for line in rows.split(separator: 0x0A) {
            // Notes may be nested too deeply to be parsed within a row.
            let row: [UInt8] = withoutContent(Array(line))
            guard (try? document.parse(row.span)) != nil else { continue }
            var object = JSONObjectWriter(to: &output)
            for name in members {
                guard let node = document.member(name, of: document.root, in: row.span) else {
                    continue
                }
                object.name(name, to: &output)
                output += row[document[node].range]
            }
            object.close(to: &output)
            output.append(0x0A)
        }
        return output
    }

    private static let contentStart: [UInt8] = Array(",\"script_name\":".utf8)
    private static let contentEnd: [UInt8] = Array(",\"sequence\":".utf8)

    /// Quotes in the unique_id are escaped, so the first `contentStart` is the member's.
    static func withoutContent(_ row: [UInt8]) -> [UInt8] {
        let end: Int = RowSequence(row.span).digits.lowerBound - contentEnd.count
        let start: Int? = row.indices.first { row[$0...].starts(with: contentStart) }
        guard let start, start < end else { return row }
        return Array(row[..<start] + row[end...])
    }
}
