import Bytes
import Compression
import ExportFormat
package import Ledger
package import PeerWire
import Records

/// A slice whose matches must still be reduced to the newest revision of each unique_id. The reader
/// thread has checked the archived revisions; only the node's loop can check those in memory.
package struct UnsettledSlice: Sendable {
    package let client: ClientID
    let request: SliceRequest
    let layout: ReadJob.Layout
    var head: RowsHead
    /// The reader thread has already looked for later revisions before this sequence.
    let indexed: Sequence
    var found: FoundMatches
    package let fingerprint: ReadFingerprint?
    /// The log positions of the matches and their other revisions, if the export lists revisions.
    var revisions: [EventPlace] = []
    /// The sequence at which the next slice resumes an unfinished list of revisions.
    var revisionsFrom: Sequence = .zero
    /// The `ParquetPart` that the reader thread made. It is outdated if settling drops a row.
    var prepared: (rowCount: Int, part: [UInt8])?

    mutating func preparePages() { prepared = (rowCount, parquetPart) }

    /// The number of matches that are not left out.
    private var rowCount: Int { found.matches.count { !$0.isLeftOut } }

    private var parquetPart: [UInt8] {
        if let prepared, prepared.rowCount == rowCount { return prepared.part }
        var rows: [(sequence: Sequence, row: Range<Int>)] = []
        rows.reserveCapacity(found.matches.count)
        for match in found.matches where !match.isLeftOut && !match.row.isEmpty {
            rows.append((match.place.sequence, match.row))
        }
        return ParquetPart.encode(
            rows, of: found.rows.span, resources: request.filter.resources,
            compress: Zstandard().compress)
    }

    /// Drops matches that have a later revision or were erased meanwhile. Returns the number of
    /// lookups.
    package mutating func settle(_ ledger: Ledger) throws(IndexDamage) -> Int {
        let lookups: Int = try keepNewest(ledger)
        guard request.export.listsRevisions else { return lookups }
        return lookups + (try listRevisions(ledger))
    }

    private mutating func keepNewest(_ ledger: Ledger) throws(IndexDamage) -> Int {
        guard let before = request.filter.newestBefore, !found.matches.isEmpty else { return 0 }
        // Look up each unique_id only once: one may have thousands of revisions here.
        var newest: [RevisionKey: Sequence] = [:]
        var kept: [FoundMatches.Match] = []
        for var match in found.matches {
            let sequence = match.place.sequence
            if let key = match.key {
                if newest[key] == nil, indexed < before {
                    let later = try ledger.index.revisions(
                        of: key, in: indexed..<before, limit: .max)
                    newest[key] = later.last { !$0.row.isLateStart }?.sequence ?? .zero
                }
                guard newest[key, default: .zero] <= sequence else { continue }
            }
            if match.kind != .erased, !match.isExpired, sequence < before,
                ledger.retention.isHidden(sequence)
            {
                guard request.form == .export, request.filter.reach.acceptsErased else { continue }
                match.kind = .leftOutErased
            }
            kept.append(match)
        }
        defer { found.matches = kept }
        cut(&kept)
        return found.matches.count
    }

    /// Adds each match's other revisions to `revisions`, up to the byte limit. The slice is cut at
    /// the first match whose revisions do not all fit. Returns the number of index lookups.
    private mutating func listRevisions(_ ledger: Ledger) throws(IndexDamage) -> Int {
        var room: Int = min(max(Int(request.byteLimit) / 16, 1), ReadJob.historyRevisions)
        var lookups: Int = 0
        for (offset, match) in found.matches.enumerated() where !match.isLeftOut {
            let sequence: Sequence = match.place.sequence
            let resumed: Sequence = sequence == request.from ? request.export.revisionsFrom : .zero
            let start: Sequence = max(request.export.rowsFrom, resumed)
            let end = max(request.filter.newestBefore ?? sequence, sequence)
            if start < end, let key = match.key {
                let others = try ledger.index.revisions(of: key, in: start..<end, limit: room + 2)
                    .filter { $0.sequence != sequence }
                lookups += 1
                revisions += others.prefix(room).map {
                    EventPlace(sequence: $0.sequence, startedAt: .absent)
                }
                guard others.count <= room else {
                    (head.next, revisionsFrom) = (sequence, others[room].sequence)
                    found.matches.removeSubrange(offset...)
                    break
                }
                room -= others.count
            }
            if sequence >= request.export.rowsFrom { revisions.append(match.place) }
        }
        return lookups
    }

    /// Leaves matches beyond the request's limit to the next slice.
    private mutating func cut(_ kept: inout [FoundMatches.Match]) {
        let limit = Int(request.matchLimit)
        guard kept.count > limit, limit > 0 else { return }
        kept.removeLast(kept.count - limit)
        let last: Range<Sequence> = kept[limit - 1].sequences
        head.next = request.isFalling ? last.lowerBound : last.upperBound
    }

    /// The part of an `ExportSlice` that precedes its rows.
    private var exportHead: [UInt8] {
        var export = ExportSlice()
        export.compactedCount = UInt32(found.matches.count { $0.kind == .leftOutCompacted })
        export.erasedCount = UInt32(found.matches.count { $0.kind == .leftOutErased })
        export.revisionsFrom = revisionsFrom
        return export.encoded
    }

    /// The response frame, in pieces: the rows stay in the buffer in which they were rendered.
    package var frame: [[UInt8]] {
        var matches: [FoundMatches.Match] = found.matches
        if request.form == .export, rowCount < matches.count {
            matches.removeAll { $0.isLeftOut }
        }
        var rows = found.rows
        if request.export.isParquet {
            rows = parquetPart
        } else if matches.reduce(0, { $0 + $1.row.count }) < rows.count {
            rows = matches.flatMap { found.rows[$0.row] }
        }
        var slice = Slice(head: head)
        slice.matchCount = UInt32(matches.count)
        switch request.form {
        case .count: break
        case .aggregate: rows = RunFacts.aggregate(found, request.grouping)
        case .runs: rows = RunFacts.table(found, request.runs)
        case .places, .rows, .summaries, .moments, .listings, .evidence, .signedEvidence,
            .removed, .removalRecords, .records:
            slice.places = matches.map(\.place)
        case .export:
            let placed = request.export.isParquet ? matches.suffix(1) : matches[...]
            slice.places = request.export.listsRevisions ? revisions : placed.map(\.place)
            slice.rows = exportHead
            for match in found.matches where match.kind == .leftOutExpired {
                slice.head.expiredCount += UInt64(match.count)
            }
        }
        var start: [UInt8] = []
        Frame.append(.rows, to: &start, followedBy: rows) { payload in
            if layout == .slice { slice.append(to: &payload) } else { head.append(to: &payload) }
        }
        return [start, rows]
    }
}
