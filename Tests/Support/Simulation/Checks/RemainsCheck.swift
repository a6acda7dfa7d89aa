import Bytes
import Compression
import Crypto
import Records
import Transparency

/// A node's files hold every event that was committed as it was, or what a recorded compaction or
/// erasure left of it, and nothing else.
struct RemainsCheck {
    /// The log as it was committed.
    let log: LogAudit

    func check(_ found: LogAudit, of node: NodeID) throws(Violation) {
        guard found.rows.count == log.rows.count else {
            throw Violation(
                "node \(node) has \(found.rows.count) events; \(log.rows.count) are committed")
        }
        guard log.retention.isSettled else {
            throw Violation("a compaction or an erasure does not end")
        }
        if let fault = log.retention.wrongEnd { throw Violation(fault) }
        for (sequence, row) in found.rows.enumerated() {
            try check(row, at: sequence, of: node)
        }
        var hash = TreeHash()
        for subtree in found.runs.flatMap(\.subtrees) {
            let leaves: [Digest] = log.rows[Int(subtree.first.value)...].prefix(subtree.count)
                .map(\.leafHash)
            guard TreeCheck.root(leaves[...], &hash) == subtree.hash else {
                throw Violation("\(subtree.sequences) have another hash on node \(node)")
            }
        }
    }

    private func check(
        _ row: LogAudit.Row, at sequence: Int, of node: NodeID
    ) throws(Violation) {
        let original = log.rows[sequence]
        let expected = log.retention.remains(of: original, at: sequence)
        guard row.remains == expected else {
            throw Violation(
                "sequence \(sequence) is \(row.remains) on node \(node) and not \(expected)")
        }
        if row.isPruned {
            guard original.recordedAt <= row.recordedAt else {
                throw Violation("sequence \(sequence) is later than its run on node \(node)")
            }
            return
        }
        guard row.leafHash == original.leafHash, row.recordedAt == original.recordedAt,
            row.entry == original.entry
        else { throw Violation("sequence \(sequence) has another leaf on node \(node)") }
        if case .erased = expected { return }
        if expected == .expired { return }
        let hasContent =
            if case .compacted(let leafEntry, let content, _, _, _, _) = row.stub {
                content.matches(Digest(original.digest), leafEntry: leafEntry, SHA256())
            } else {
                row.digest == original.digest
            }
        guard row.uniqueID == original.uniqueID, row.revision == original.revision,
            hasContent, row.salt == original.salt,
            row.remains == .compacted || row.draft == original.draft
        else { throw Violation("sequence \(sequence) is another event on node \(node)") }
    }
}

/// No file of a node holds a unique_id that was erased.
package enum SecretCheck {
    /// `isErased` judges what stands between `prefix` and the next `end` byte, both included.
    package static func check(
        _ bytes: [UInt8], prefix: [UInt8], end: UInt8, limit: Int,
        isErased: (ArraySlice<UInt8>) -> Bool
    ) -> Int? {
        guard bytes.count >= prefix.count else { return nil }
        var place = 0
        while place + prefix.count <= bytes.count {
            guard bytes[place] == prefix[0],
                bytes[place..<(place + prefix.count)].elementsEqual(prefix)
            else {
                place += 1
                continue
            }
            let behind = bytes[place..<min(bytes.count, place + limit)]
            if let last = behind.firstIndex(of: end), isErased(bytes[place...last]) {
                return place
            }
            place += prefix.count
        }
        return nil
    }

    /// The decompressed sections of a column file. Compressed bytes can hide an id, and can spell one
    /// by chance. A damaged section gives what precedes the damage.
    static func sections(ofColumnFile stored: [UInt8]) -> [UInt8] {
        var sections: [UInt8] = []
        for start in stored.indices where stored[start...].starts(with: [0x28, 0xb5, 0x2f, 0xfd]) {
            let decoder = ZstandardDecoder()
            decoder.append(stored[start...])
            while !decoder.isAtEnd, (try? decoder.read(limit: 4_096, into: &sections)) == true {}
        }
        return sections
    }
}
