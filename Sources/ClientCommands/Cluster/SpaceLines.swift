import Bytes
import JSON
import Times

/// What `daybook status` says of each node's files.
enum SpaceLines {
    /// Nodes that are down, or of older releases, get no line.
    static func text(_ status: JSONAnswer) -> String {
        let lines: [String] = status.elements("nodes", status.document.root).compactMap { node in
            guard status.isTrue("reachable", node), let space = status.member("space", node) else {
                return nil
            }
            func size(_ name: StaticString) -> String { bytes(status.text(name, space)) }
            return "disk \(status.text("id", node)): \(size("total_bytes")) used "
                + "(segments \(size("segment_bytes")), index \(size("index_bytes")), "
                + "tree \(size("tree_bytes")), other \(size("other_bytes")), "
                + "preallocated \(size("preallocated_bytes"))); \(growth(space, status))"
                + missingColumns(node, status)
        }
        return lines.map { Printable.text($0) + "\n" }.joined()
    }

    private static func missingColumns(_ node: Int, _ status: JSONAnswer) -> String {
        guard let columns = status.member("columns", node),
            let count = UInt64(status.text("missing_segments", columns)), count > 0
        else { return "" }
        return "; \(Counted.text(count, "segment")) without columns"
    }

    private static func bytes(_ number: String) -> String {
        Int(number).map(ByteText.text) ?? "unknown"
    }

    private static func growth(_ space: Int, _ status: JSONAnswer) -> String {
        guard let seconds = UInt64(status.text("growth_seconds", space)) else {
            return "growth unknown"
        }
        let period = DurationText.text(seconds: seconds, unitCount: 1)
        return "adds \(bytes(status.text("bytes_per_day", space))) a day, measured over \(period)"
    }
}
