import Bytes
import PeerWire
import Records

// An event that cannot be judged while its owner is being repaired is `not-ready`. Its client sends it
// again, and behind it all later ones of its unique_id. Those may be on their way already: taken now,
// they would stand in the log before it, and be duplicates when they come again.

/// Events that were not judged, until their gateway knows.
struct UnjudgedEvents {
    /// Events remembered for one client. Beyond it, later ones of their unique_ids may be taken first.
    static let limit = 16_384

    /// For each client the submits that the events came in, by unique_id.
    private var batches: [ClientID: [[UInt8]: UInt64]] = [:]

    /// The client's submit `batch` comes, perhaps again; it has the answers to all before `oldest`.
    mutating func begin(_ client: ClientID, _ batch: UInt64, oldest: UInt64) {
        guard let known = batches[client] else { return }
        let left = known.filter { $0.value >= oldest && $0.value < batch }
        batches[client] = left.isEmpty ? nil : left
    }

    /// Whether an earlier event of the client with this unique_id was not judged.
    func holdsBack(_ record: RecordView, in bytes: Span<UInt8>, of client: ClientID) -> Bool {
        guard let known = batches[client] else { return false }
        return known[bytes.copy(record.uniqueID)] != nil
    }

    mutating func note(
        _ record: RecordView, in bytes: Span<UInt8>, of client: ClientID, _ batch: UInt64
    ) {
        guard batches[client, default: [:]].count < Self.limit else { return }
        batches[client, default: [:]][bytes.copy(record.uniqueID)] = batch
    }

    mutating func forget(_ client: ClientID) { batches[client] = nil }
}
