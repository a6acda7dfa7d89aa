import Bytes
import JSON
import Records

/// The rows of a replay with `purpose=erasure`. Its conditions are not recorded, so it shows only
/// what an erasure needs, and is no way to read events unseen.
enum ErasureListing {
    /// The details of its record.
    static let details: [UInt8] = Array("{\"purpose\":\"erasure\"}".utf8)

    private static let members: [StaticString] = [
        "unique_id", "erased", "expired", "first_sequence", "sequence", "revision", "recorded_at",
        "leaf_hash",
    ]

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
