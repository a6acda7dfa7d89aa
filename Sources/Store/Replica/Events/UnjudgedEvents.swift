import Bytes
import PeerWire
import Records

// An event is `not-ready` while a record needed to validate it is being repaired. Its client
// resends it, followed by all later events of its unique_id. Those may already be in flight and
// must be held back, or they would precede it in the log and count as duplicates when resent.

/// Tracks events that could not be validated, until their gateway has the response.
struct UnjudgedEvents {
    /// The maximum number of events tracked per client. An event beyond the limit may be overtaken
    /// by a later post with the same unique_id.
    static let limit = 16_384

    /// The batch id of each event that could not be validated, keyed by client and unique_id.
    private var batches: [ClientID: [[UInt8]: UInt64]] = [:]

    /// Called when `batch` arrives or is resent. Forgets the client's events except those in the
    /// batches `oldest..<batch`, whose responses the client has not yet received.
    mutating func begin(_ client: ClientID, _ batch: UInt64, oldest: UInt64) {
        guard let known = batches[client] else { return }
        let left = known.filter { $0.value >= oldest && $0.value < batch }
        batches[client] = left.isEmpty ? nil : left
    }

    /// Whether the client has an earlier event with this unique_id that could not be validated.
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
