import Consensus
import Ledger
import Linux
import PeerWire
import Records
import Replica
import SegmentLog

// The messages that a running node writes to its log.

extension NodeServer {
    /// Logs the repairs made during startup.
    static func write(_ recovered: Recovered, to log: ServerLog) {
        if let cut = recovered.cut {
            log.write(
                .warning,
                cut.defect == .badBlock
                    ? "replaced a bad block after the log's end; no event is lost, but check the disk"
                    : "cut a torn write, which was never acknowledged",
                [
                    ("file", cut.file), ("offset", "\(cut.offset)"),
                    ("found", cut.defect.text),
                ])
        }
        if recovered.damagedCopies > 0 {
            log.write(
                .warning, "wrote damaged copies of persist records anew",
                [("copies", "\(recovered.damagedCopies)")])
        }
    }

    func write(_ event: ReplicaNotice) {
        switch event {
        case .standing(let standing):
            log.write(
                .info, standing.role.rawValue,
                [
                    ("term", "\(standing.term)"),
                    ("leader", standing.leader.map { "\($0)" } ?? "none"),
                ])
            Supervisor.present.report("\(standing.role.rawValue) in term \(standing.term)")
        case .serving(let term): log.write(.info, "serves", [("term", "\(term)")])
        case .followerNeedsInstall(let node):
            log.write(.warning, "a node needs segments", [("node", "\(node)")])
        case .needsInstall(let hint):
            log.write(
                .warning, "needs segments",
                [("from", "\(hint.from)"), ("through", "\(hint.base)")])
        case .handsOver(let node): log.write(.info, "hands over", [("to", "\(node)")])
        case .transferAbandoned(let node):
            log.write(.warning, "did not hand over", [("to", "\(node)")])
        case .truncated(let index):
            log.write(.warning, "cut uncommitted entries", [("from", "\(index)")])
        case .archived(let index):
            log.write(.info, "archived a segment", [("through", "\(index)")])
        case .fetched(let file, let byteCount, let takeover):
            var fields = [("file", file), ("bytes", "\(byteCount)")]
            if let takeover {
                fields.append(("takeover", "\(takeover.fetchedBytes)/\(takeover.totalBytes)"))
            }
            log.write(.info, "fetched from peers", fields)
        case .damaged(let file):
            log.write(
                .warning, "a file of the archive is damaged: asks its peers for it",
                [("file", file)])
        case .fetchedWrong(let peer):
            log.write(.warning, "got something else than was asked for", [("peer", "\(peer)")])
        case .compacted(let index, let text):
            log.write(.info, "compacted", [("entry", "\(index)"), ("what", text)])
        case .compactionFailed(let index, let reason):
            log.write(
                .warning, "takes no part in a compaction",
                [("entry", "\(index)"), ("why", reason)])
        case .compactionAbandoned(let index):
            log.write(
                .warning, "no majority made the same files; the compaction is given up",
                [("entry", "\(index)")])
        case .yields, .leadsWithDisputedClock: warn(event)
        case .diskLow, .logAhead, .treeDiffers: warn(event)
        case .compactionsUndone, .logKeyDiffers, .miswritten, .ownersIntroduced: warn(event)
        case .integrity(let notice): notice.write(to: log)
        case .sealed(let index): log.write(.info, "sealed a segment", [("entry", "\(index)")])
        case .membersChange(let index):
            let rows = replica.memberRows.map { "\($0.id):\($0.role)" }
            log.write(
                .info, "changes the members",
                [("entry", "\(index)"), ("members", rows.joined(separator: " "))])
        case .retired(let peer, let reason):
            log.write(
                .error, "stands for no election: a leader does not take this node for a member",
                [("leader", "\(peer)"), ("why", reason)])
        case .rulesRaised(let rules):
            log.write(
                .info, "the log has new rules",
                [("rules", "\(rules.version.rawValue)"), ("since", "\(rules.since)")])
        case .peerRefused(let peer, let reason):
            log.write(.warning, "refused a frame", [("peer", "\(peer)"), ("why", reason)])
        }
    }

    /// Logs a warning about the node's peers or environment.
    private func warn(_ event: ReplicaNotice) {
        switch event {
        case .ownersIntroduced:
            log.write(
                .warning, "the upgrade has changed permissions",
                [
                    ("effect", "clients and application tokens revise only their own events"),
                    ("review", "`daybook status` lists who has access to the whole cluster"),
                    ("details", "CHANGELOG.md"),
                ])
        case .logKeyDiffers(let peer):
            log.write(
                .warning, "tlog-key differs from that of a peer",
                [("peer", "\(peer)"), ("effect", "the signing key changes with the leader")])
        case .compactionsUndone(let kept):
            log.write(
                .warning, "no member has the files of the last compactions; they are undone",
                [("after_entry", "\(kept)")])
        case .miswritten(let file):
            log.write(
                .warning,
                "the disk returned a new segment wrong: keeps the old file, and tries again",
                [("file", file)])
        case .diskLow(true, let free):
            log.write(
                .warning, "short of disk: events are not taken", [("free_bytes", "\(free)")])
        case .diskLow(false, let free):
            log.write(.info, "there is room again", [("free_bytes", "\(free)")])
        case .yields(let node, .gateways(let here, let there)):
            log.write(
                .warning, "hands over: more gateways reach another node",
                [("to", "\(node)"), ("gateways_here", "\(here)"), ("gateways_there", "\(there)")])
        case .yields(let node, .clock(let seconds)):
            log.write(
                .warning, "hands over: its clock differs from the majority's",
                [("to", "\(node)"), ("seconds_ahead", "\(seconds)")])
        case .leadsWithDisputedClock(let nodes):
            log.write(
                .warning, "leads although its clock differs from other voters' by over a minute",
                [("nodes", nodes.map { "\($0)" }.joined(separator: " "))])
        case .logAhead(let microseconds):
            log.write(
                .warning, "the log's time is ahead of this node's clock",
                [("seconds", "\(microseconds / 1_000_000)")])
        case .treeDiffers(let peer, let size):
            log.write(
                .error, "the trees over all events differ",
                [("from", peer.map { "node \($0)" } ?? "a majority"), ("events", "\(size)")])
        default: break
        }
    }
}
