import Bytes
package import Ledger
package import PeerWire
import Records

/// Matches of which those are wanted alone that are the newest of their unique_ids. The thread that found them knows
/// the archived revisions; those in memory belong to the node's loop.
package struct UnsettledSlice: Sendable {
    package let client: ClientID
    let request: SliceRequest
    let layout: ReadJob.Layout
    var head: RowsHead
    /// Later revisions were looked for among the events before this one.
    let indexed: Sequence
    var found: FoundMatches
    package let fingerprint: ReadFingerprint?

    /// Leaves out what has a later revision, and what was erased meanwhile. Says how many look-ups that took.
    package mutating func settle(_ ledger: Ledger) throws(IndexDamage) -> Int {
        guard let before = request.filter.newestBefore, let first = found.matches.first,
            let last = found.matches.last
        else { return 0 }
        let range = min(first.place.sequence, last.place.sequence, before)..<before
        let hidden = range.isEmpty ? [] : ledger.retention.hidden(in: range)
        // Once for each unique_id: one may have thousands of revisions here.
        var newest: [RevisionKey: Sequence] = [:]
        var kept: [FoundMatches.Match] = []
        for match in found.matches {
            let sequence = match.place.sequence
            if newest[match.key] == nil, indexed < before {
                let later = try ledger.index.revisions(
                    of: match.key, in: indexed..<before, limit: .max)
                newest[match.key] = later.last?.sequence ?? .zero
            }
            guard newest[match.key, default: .zero] <= sequence else { continue }
            if !hidden.holds(sequence) { kept.append(match) }
        }
        defer { found.matches = kept }
        cut(&kept)
        return found.matches.count
    }

    /// Leaves what was not asked for to the next slice.
    private mutating func cut(_ kept: inout [FoundMatches.Match]) {
        let limit = Int(request.matchLimit)
        guard kept.count > limit, limit > 0 else { return }
        kept.removeLast(kept.count - limit)
        let last = kept[limit - 1].place.sequence
        head.next = request.isFalling ? last : last.advanced(by: 1)
    }

    private var sums: [UInt8] {
        var sums = EventSums()
        for match in found.matches {
            do throws(ByteDefect) {
                try sums.add(match.row, of: found.rows.span, at: match.place)
            } catch {
                preconditionFailure("facts of \(match.place.sequence): \(error)")
            }
        }
        var bytes: [UInt8] = []
        sums.append(to: &bytes)
        return bytes
    }

    /// Appends the answer's frame.
    package func append(to output: inout [UInt8]) {
        var rows = found.rows
        if found.matches.reduce(0, { $0 + $1.row.count }) < rows.count {
            rows = found.matches.flatMap { found.rows[$0.row] }
        }
        Frame.append(.rows, to: &output) { payload in
            switch layout {
            case .rows:
                head.append(to: &payload)
                payload.append(contentsOf: rows)
            case .slice:
                var slice = Slice(head: head)
                slice.matchCount = UInt32(found.matches.count)
                switch request.form {
                case .count: break
                case .sums: rows = sums
                case .places, .rows, .summaries, .moments, .listings, .evidence, .signedEvidence,
                    .removed, .removalRecords:
                    slice.places = found.matches.map(\.place)
                }
                slice.rows = rows
                slice.append(to: &payload)
            }
        }
    }
}
