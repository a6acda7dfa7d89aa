import PeerWire
import Records

/// Nobody revises an event who may not, and nobody who may is refused.
///
/// An event belongs to whoever wrote its first revision (docs/reference/record-format.md, Owner). Where a
/// compaction under older rules took that away, nothing is demanded.
struct OwnerCheck {
    let history: History
    let log: LogAudit

    func check() throws(Violation) {
        var owners: [[UInt8]: Poster] = [:]
        // After an expiry a unique_id is anybody's again.
        var unowned: Set<[UInt8]> = log.retention.expiry.touched
        var isThere = [Bool](repeating: false, count: history.contents.count)
        for (sequence, row) in log.rows.enumerated() where !row.isAdministration {
            guard let content = history.content(withDigest: row.digest) else { continue }
            // An anonymous stub has lost its writer, so even that writer's retry is not recognized.
            isThere[content] = !log.retention.anonymous.contains(sequence)
            let poster = history.contents[content].poster
            guard let owner = owners[row.uniqueID] else {
                owners[row.uniqueID] = poster
                if log.retention.anonymous.contains(sequence) { unowned.insert(row.uniqueID) }
                continue
            }
            guard !unowned.contains(row.uniqueID) else { continue }
            guard poster.mayRevise(eventOf: owner) else {
                throw Violation("sequence \(sequence) revises an event of somebody else")
            }
            guard row.isForeign != poster.isOnSide(of: owner) else {
                throw Violation("sequence \(sequence) does not say whose event it revises")
            }
            // Before rules 6 a revision keeps its writer's application.
            let filed = String(decoding: row.application, as: UTF8.self)
            guard !row.isForeign || [owner.application, poster.application].contains(filed) else {
                throw Violation("sequence \(sequence) is filed under a third application")
            }
        }
        for operation in history.operations {
            guard case .append(let content, _) = operation.request,
                case .receipt(let receipt) = operation.answer, receipt.verdict == .foreign
            else { continue }
            let posted = history.contents[content]
            guard let owner = owners[posted.uniqueID],
                !posted.poster.mayRevise(eventOf: owner) || unowned.contains(posted.uniqueID)
            else { throw Violation("somebody who may revise an event is refused") }
            guard !isThere[content] || unowned.contains(posted.uniqueID) else {
                throw Violation("what was refused as somebody else's event is in the log")
            }
        }
    }
}
