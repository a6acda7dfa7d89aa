import Bytes
import Records

/// Advice on the disk space that nodes need and how to free it, based on `GET /v1/cluster`.
package enum RoomAdvice {
    /// `needs 12.0 MiB more disk space to …`; nil if the node has enough.
    package static func need(of node: NodeView) -> String? {
        guard node.isReachable else { return nil }
        var needs: [(bytes: UInt64, purpose: String)] = []
        if node.storage.isLow {
            let (watermark, free) = (node.storage.watermarkBytes, node.storage.freeBytes)
            needs.append((watermark - min(free, watermark), "to accept events"))
        }
        if let shortage = node.storage.shortage {
            needs.append((shortage.bytes, purpose(of: shortage.work)))
        }
        let parts = needs.enumerated().map { place, need in
            "\(ByteText.text(Int(clamping: need.bytes))) more \(place == 0 ? "disk space " : "")"
                + need.purpose
        }
        return parts.isEmpty ? nil : "needs " + parts.joined(separator: ", and ")
    }

    private static func purpose(of work: String) -> String {
        switch work {
        case "archiving": "to archive its newest segment"
        case "compaction": "for a compaction"
        case "erasure": "to finish an erasure"
        case "catch-up": "to catch up; until then it keeps any events that were erased meanwhile"
        default: "for \(work)"
        }
    }

    /// The arguments of a dry run that would let the older half of the history expire; nil if the
    /// events are too young for that.
    static func expiry(in status: ClusterView, now: Timestamp) -> String? {
        guard let retention = status.retention, let oldest = retention.oldestEvent else {
            return "status --space"
        }
        guard let time = oldest?.recordedAt else { return nil }
        let days = (now.microseconds - time.microseconds) / 86_400_000_000
        return days < 1 ? nil : "compact --policy expire:\(max(days / 2, 1)) --dry-run"
    }
}
