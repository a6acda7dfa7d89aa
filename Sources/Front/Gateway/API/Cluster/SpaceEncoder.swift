import JSON
import PeerWire

/// The members `space`, `columns` and `needs_room` of a node in `GET /v1/cluster`.
enum SpaceEncoder {
    static let schema: Schema = .object(
        [
            .required("segment_bytes", .integer()), .required("index_bytes", .integer()),
            .required("tree_bytes", .integer()), .required("other_bytes", .integer()),
            .required("preallocated_bytes", .integer()), .required("total_bytes", .integer()),
            .required("files", .integer()), .optional("bytes_per_day", .integer()),
            .optional("growth_seconds", .integer()),
        ], isOpen: true)

    static let columnsSchema: Schema = .object(
        [.required("bytes", .integer()), .required("missing_segments", .integer())], isOpen: true)

    static let shortageSchema: Schema = .object(
        [.required("for", .text()), .required("bytes", .integer())], isOpen: true)

    static func append(
        _ shortage: RoomShortage, _ node: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        node.name("needs_room", to: &output)
        var object = JSONObjectWriter(to: &output)
        object.member("for", shortage.work.slug, to: &output)
        object.member("bytes", shortage.byteCount, to: &output)
        object.close(to: &output)
    }

    static func append(
        _ columns: ColumnStatus, _ node: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        node.name("columns", to: &output)
        var object = JSONObjectWriter(to: &output)
        object.member("bytes", columns.byteCount, to: &output)
        object.member("missing_segments", UInt64(columns.missingSegments), to: &output)
        object.close(to: &output)
    }

    /// Writes nothing for a node that does not report its files.
    static func append(
        _ status: NodeStatus, _ node: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        guard let space = status.space else { return }
        node.name("space", to: &output)
        var object = JSONObjectWriter(to: &output)
        object.member("segment_bytes", space.segmentBytes, to: &output)
        object.member("index_bytes", space.indexBytes, to: &output)
        object.member("tree_bytes", space.treeBytes, to: &output)
        object.member("other_bytes", space.otherBytes, to: &output)
        object.member("preallocated_bytes", space.preallocatedBytes, to: &output)
        object.member("total_bytes", space.totalBytes, to: &output)
        object.member("files", space.fileCount, to: &output)
        if space.growthSeconds > 0 {
            object.member("bytes_per_day", status.storage.bytesPerDay, to: &output)
            object.member("growth_seconds", space.growthSeconds, to: &output)
        }
        object.close(to: &output)
    }
}
