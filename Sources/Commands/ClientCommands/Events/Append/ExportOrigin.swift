import CommandLine
import EventFiles
import HTTPWire
import JSON

/// Finds out whether a cluster wrote an export whose texts cannot all be restored. Sent there, such
/// rows would become false revisions, or new events.
enum ExportOrigin {
    /// Whether the log has the export's last event. Its hash is salted, so no other log does.
    static func isThisCluster(_ export: AlteredExport, _ preview: EventPreview) throws -> Bool {
        guard export.sequence < UInt64(Int64.max) else { return false }
        let range: String = "from=\(export.sequence)&until=\(export.sequence + 1)"
        let body: [UInt8]
        do {
            body = try preview.exchange(
                HTTPRequest(target: "/v1/events?\(range)&include_removed=true")
            ).body
        } catch let refused as EventPreview.Refused {
            throw CommandFailure(
                refused.failure.code,
                "nothing was sent: such an export needs a token with events/replay, to check that "
                    + "it is not from this cluster (\(refused.failure.description))")
        }
        return try body.split(separator: 0x0A).contains { line in
            let row = try JSONAnswer(Array(line))
            return row.text("leaf_hash", row.document.root) == export.leafHash
        }
    }
}
