import PeerWire
import Records

/// Encodes node statuses as metrics. Unresponsive nodes are omitted, because a counter that fell to
/// 0 would look like a reset.
enum NodeMetrics {
    static func append(_ nodes: [NodeStatus], to exposition: inout Exposition) {
        var text = NodeText(nodes: nodes, exposition: exposition)
        appendLog(to: &text)
        appendSigning(to: &text)
        appendFiles(to: &text)
        appendSpace(to: &text)
        appendCare(to: &text)
        appendTakeover(to: &text)
        appendCompaction(to: &text)
        exposition = text.exposition
    }

    private static func appendLog(to text: inout NodeText) {
        text.status("daybook_node_term", "The node's term.") { $0.term.value }
        text.status(
            "daybook_node_gateway_handovers_total",
            "Handovers begun because more gateways reached another node.", type: "counter"
        ) { UInt64($0.handovers.forGateways) }
        text.status(
            "daybook_node_clock_handovers_total",
            "Handovers begun because the node's clock was wrong.", type: "counter"
        ) { UInt64($0.handovers.forClock) }
        text.status("daybook_node_commit_index", "The node's commit index.") { $0.commit.value }
        text.status("daybook_node_log_bytes", "Bytes of its segments, as stored.") { $0.logBytes }
        text.status(
            "daybook_node_log_ahead_seconds", "How far the log's time is ahead of the node's clock."
        ) { ($0.logAhead ?? 0) / 1_000_000 }
        text.status("daybook_node_tree_events", "Events in the node's tree over all of them.") {
            $0.treeSize
        }
        text.status("daybook_node_signed_events", "Events in the newest signed checkpoint.") {
            $0.checkpointSize
        }
    }

    private static func appendSigning(to text: inout NodeText) {
        func gauge(_ name: String, _ help: String, _ value: (SigningStatus) -> UInt32) {
            text.exposition.metric(name, "gauge", help)
            for status in text.nodes {
                guard let signing = status.signing else { continue }
                text.exposition.sample("{node=\"\(status.node)\"}", value(signing))
            }
        }
        gauge("daybook_node_log_key_id", "The id of its signing key; 0 without one.") {
            $0.keyID ?? 0
        }
        gauge("daybook_node_unsigned_seconds", "How long events have waited for a checkpoint.") {
            $0.unsignedSeconds
        }
        gauge("daybook_node_signing_stalled", "1 while the next checkpoint is overdue.") {
            $0.isStalled ? 1 : 0
        }
    }

    private static func appendFiles(to text: inout NodeText) {
        text.metric("daybook_node_segments", "Files of the log.") { UInt64($0.segments) }
        text.metric("daybook_node_archived_index", "The last entry of the archive.") {
            $0.archivedThrough.value
        }
        text.metric("daybook_node_disk_free_bytes", "Bytes that may still be written.") {
            $0.disk.free
        }
        text.metric("daybook_node_disk_watermark_bytes", "Below it events are refused.") {
            $0.disk.watermark
        }
        text.metric("daybook_node_disk_low", "1 while less is free than the watermark.") {
            $0.disk.isLow ? 1 : 0
        }
        text.metric("daybook_node_log_growth_bytes_per_day", "Added to its disk; 0 if unknown.") {
            $0.bytesPerDay
        }
    }

    /// Nodes that do not report it get no samples.
    private static func appendSpace(to text: inout NodeText) {
        text.exposition.metric(
            "daybook_node_disk_used_bytes", "gauge",
            "The node's files, by part. The parts add up to what du says.")
        for status in text.nodes {
            for part in status.space?.parts ?? [] {
                text.exposition.sample(
                    "{node=\"\(status.node)\",part=\"\(part.name)\"}", part.bytes)
            }
        }
        text.status(
            "daybook_node_segments_without_columns",
            "Archived segments that wait for a column file."
        ) { UInt64($0.columns?.missingSegments ?? 0) }
        text.status(
            "daybook_node_growth_period_seconds", "The period of its growth; 0 if unknown."
        ) { $0.space?.growthSeconds ?? 0 }
    }

    private static func appendCare(to text: inout NodeText) {
        text.status("daybook_node_differed", "1 when it has replaced a log with other events.") {
            $0.differedFrom == nil ? 0 : 1
        }
        text.status("daybook_node_altered", "1 while its files are altered and not repaired.") {
            $0.alteration == nil ? 0 : 1
        }
        text.metric(
            "daybook_scrub_bytes_total", "Bytes of the archive that were read and verified.",
            type: "counter"
        ) { $0.care.scrubbedBytes }
        text.metric(
            "daybook_scrub_passes_total", "How often all of the archive was.", type: "counter"
        ) { $0.care.scrubPasses }
        text.metric("daybook_scrub_last_pass_seconds", "When it was last; 0 for not yet.") {
            UInt64(max(0, $0.care.lastScrub?.microseconds ?? 0)) / 1_000_000
        }
        text.metric(
            "daybook_repair_chunks_total",
            "Chunks of 64 KiB that came from peers, and new segments that were written wrong.",
            type: "counter"
        ) { $0.care.repairedChunks }
        text.metric(
            "daybook_repair_entries_total", "Entries of the log's end that came from peers.",
            type: "counter"
        ) { $0.care.repairedEntries }
        text.metric("daybook_damaged_segments", "Archived segments that need repair.") {
            UInt64($0.care.damaged.count)
        }
    }

    private static func appendTakeover(to text: inout NodeText) {
        text.metric(
            "daybook_node_takeover_fetched_bytes", "Of a peer's archive that is taken over now."
        ) { $0.takeover?.fetchedBytes ?? 0 }
        text.metric("daybook_node_takeover_bytes", "What it lacked of it; 0 for no takeover.") {
            $0.takeover?.totalBytes ?? 0
        }
    }

    private static func appendCompaction(to text: inout NodeText) {
        text.metric("daybook_node_compacted_index", "The newest compaction that its files show.") {
            $0.compaction.swappedThrough.value
        }
        text.metric("daybook_node_compaction_failed", "1 while it takes no part in a compaction.") {
            $0.compaction.stage == .failed || $0.compaction.stage == .withheld ? 1 : 0
        }
        text.metric(
            "daybook_node_compaction_abandoned", "1 while the last compaction had no majority."
        ) {
            $0.compaction.run?.outcome == .noMajority ? 1 : 0
        }
        text.metric("daybook_node_compaction_settled", "1 when no replaced file is left.") {
            $0.compaction.isSettled ? 1 : 0
        }
        text.metric("daybook_node_erasures_pending", "Erased unique_ids that are in files yet.") {
            UInt64($0.compaction.pendingErasures)
        }
        text.metric("daybook_node_holds", "Legal holds.") { UInt64($0.compaction.holds) }
        text.metric(
            "daybook_node_events_compacted_total",
            "Events that compaction removed, including erased and expired ones.", type: "counter"
        ) {
            $0.compaction.total.compacted &+ $0.compaction.total.erased
                &+ $0.compaction.total.expired
        }
        text.metric(
            "daybook_node_events_expired_total", "Those of them that expired.", type: "counter"
        ) { $0.compaction.total.expired }
        text.metric(
            "daybook_node_compaction_read_bytes_total", "Bytes of segments that it replaced.",
            type: "counter"
        ) { $0.compaction.total.bytesBefore }
        text.metric(
            "daybook_node_compaction_written_bytes_total", "Bytes of those in their place.",
            type: "counter"
        ) { $0.compaction.total.bytesAfter }
    }
}

/// Metrics with one sample for each node.
private struct NodeText {
    let nodes: [NodeStatus]
    var exposition: Exposition

    mutating func metric(
        _ name: String, _ help: String, type: String = "gauge",
        _ value: (StorageStatus) -> UInt64
    ) {
        status(name, help, type: type) { value($0.storage) }
    }

    mutating func status(
        _ name: String, _ help: String, type: String = "gauge", _ value: (NodeStatus) -> UInt64
    ) {
        exposition.metric(name, type, help)
        for status in nodes {
            exposition.sample("{node=\"\(status.node)\"}", value(status))
        }
    }
}
