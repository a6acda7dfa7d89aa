import Bytes
import CommandLine
package import JSON
package import Records
package import Restoration
import SegmentLog

/// Where a backup ends with its pieces, and how far a signed checkpoint covers them. Nothing shows
/// that the last pieces are missing, so a restore says this.
package struct CopyEnd {
    /// nil if the backup has lost its manifest.
    package let nextSequence: Sequence?
    /// False for a backup that nobody has followed, as far as that can be known.
    package let isWorthTelling: Bool
    private let pieceCount: Int
    /// Whether a piece is missing or damaged, so that those after it cannot be used.
    package let isBroken: Bool
    /// The result of `OpenedBackup.validate`.
    package var signedSize: UInt64 = 0

    package init(of backup: OpenedBackup) throws {
        let pieces = try backup.pieces()
        nextSequence = pieces.endedAt == nil ? nil : pieces.nextSequence
        (pieceCount, isBroken) = (pieces.count, pieces.defect != nil)
        isWorthTelling = pieces.count > 0 || pieces.defect != nil || backup.remote != nil
    }

    package func text(after restored: Restored) -> String {
        let next = restored.size.value + restored.parent.droppedEvents
        let time = restored.lastRecordedAt.map { ", at \(RFC3339.text($0))" } ?? ""
        let unsigned = unsignedCount(of: restored)
        return
            "the copy ends \(next == 0 ? "before the first event" : "with event \(next - 1)")\(time), "
            + "after \(Counted.text(pieceCount, "piece"))"
            + (isBroken ? ". The next piece is lost, and those after it were left out\n" : "\n")
            + (unsigned == 0
                ? "a signed checkpoint covers all events that were restored\n"
                : "no signed checkpoint covers the last \(Counted.text(unsigned, "event"))\n")
    }

    package func json(after restored: Restored) -> JSONObject {
        ["pieces": pieceCount, "unsigned_events": unsignedCount(of: restored)]
    }

    private func unsignedCount(of restored: Restored) -> UInt64 {
        restored.size.value - min(signedSize, restored.size.value)
    }
}

extension OpenedBackup {
    /// Reads the pieces that follow the backup.
    func pieces() throws(CommandFailure) -> PieceChain {
        do { return try PieceChain(on: directory.disk) } catch { throw directory.failure(error) }
    }
}

extension PieceChain {
    /// `3 pieces follow it, through event 46119`
    var summary: String {
        let end = nextSequence == .zero ? "" : ", through event \(nextSequence.value - 1)"
        return "\(Counted.text(count, "piece follows", "pieces follow")) it\(end)"
    }
}
