import Bytes
package import JSON
import Records

/// What needs room on the nodes' disks, and what frees it, by `GET /v1/cluster`.
package struct RoomAdvice {
    private let status: JSONAnswer

    package init(status: JSONAnswer) { self.status = status }

    private var root: Int { status.document.root }

    /// `needs 12.0 MiB more disk space to …`; nil if the node has enough.
    package func need(of node: Int) -> String? {
        guard status.isTrue("reachable", node) else { return nil }
        var needs: [(bytes: UInt64, purpose: String)] = []
        if status.isTrue("disk_low", node) {
            let watermark = UInt64(status.text("disk_watermark_bytes", node)) ?? 0
            let free = UInt64(status.text("disk_free_bytes", node)) ?? 0
            needs.append((watermark - min(free, watermark), "to accept events"))
        }
        if let shortage = status.member("needs_room", node) {
            let work = status.text("for", shortage)
            needs.append((UInt64(status.text("bytes", shortage)) ?? 0, Self.purpose(of: work)))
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
    func expiry(now: Timestamp) -> String? {
        let oldest = status.member("retention", root).flatMap { status.member("oldest_event", $0) }
        guard let oldest else { return "status --space" }
        guard status.document.kind(oldest) == .object,
            let time = RFC3339.timestamp(status.text("recorded_at", oldest))
        else { return nil }
        let days = (now.microseconds - time.microseconds) / 86_400_000_000
        return days < 1 ? nil : "compact --policy expire:\(max(days / 2, 1)) --dry-run"
    }
}
