import Bytes
import CommandLine
import Diagnosis
import Times

/// The lines of `daybook status` about each node's disk usage.
enum SpaceLines {
    /// Nodes that are down get no line.
    static func text(_ status: ClusterView) -> String {
        let lines = status.nodes.compactMap { node -> String? in
            guard node.isReachable, let space = node.storage.space else { return nil }
            return "disk \(node.id): \(size(space.totalBytes)) used "
                + "(segments \(size(space.segmentBytes)), index \(size(space.indexBytes)), "
                + "tree \(size(space.treeBytes)), other \(size(space.otherBytes)), "
                + "preallocated \(size(space.preallocatedBytes))); \(growth(space))"
                + missingColumns(node)
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    private static func missingColumns(_ node: NodeView) -> String {
        guard let count = node.storage.columns?.missingSegments, count > 0 else { return "" }
        return "; \(Counted.text(count, "segment")) without columns"
    }

    private static func size(_ bytes: UInt64) -> String { ByteText.text(Int(clamping: bytes)) }

    private static func growth(_ space: StorageView.Space) -> String {
        guard let seconds = space.growthSeconds, let bytes = space.bytesPerDay else {
            return "growth unknown"
        }
        let period = DurationText.text(seconds: seconds, unitCount: 1)
        return "adds \(size(bytes)) a day, measured over \(period)"
    }
}
