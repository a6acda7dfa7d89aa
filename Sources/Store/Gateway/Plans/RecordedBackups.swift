import PeerWire
import Records

/// The credentials whose reading of the log's files this gateway has recently recorded.
///
/// A backup reads thousands of chunks, and one record covers them. A client that reads chunks without
/// sealing first is recorded at its first chunk.
struct RecordedBackups {
    /// How long a record covers further reads.
    static let validNanoseconds: UInt64 = 3_600_000_000_000
    /// Beyond this many the oldest is forgotten, and its next read is recorded again.
    private static let limit = 16

    /// `followedAt` is the time of the record, or of the last read of entries that it has covered.
    private var recorded: [(credential: TokenID, at: Instant, followedAt: Instant)] = []

    func covers(_ credential: TokenID, now: Instant) -> Bool {
        recorded.contains {
            $0.credential == credential && now.nanoseconds(since: $0.at) < Self.validNanoseconds
        }
    }

    /// Whether a record covers a read of entries. For those, and not for chunks, it then counts from
    /// now: a copy reads all the time, and a record every hour would keep an idle cluster's copy busy.
    mutating func extend(_ credential: TokenID, now: Instant) -> Bool {
        guard let row = recorded.first(where: { $0.credential == credential }),
            now.nanoseconds(since: row.followedAt) < Self.validNanoseconds
        else { return false }
        recorded = recorded.filter { $0.credential != credential } + [(credential, row.at, now)]
        return true
    }

    /// Takes note of a command that is in the log.
    mutating func add(_ command: CommandPlan, now: Instant) {
        switch command.then {
        case .cluster(.seal, _), .fetch: break
        default: return
        }
        recorded.removeAll { $0.credential == command.command.author }
        recorded = recorded.suffix(Self.limit - 1) + [(command.command.author, now, now)]
    }
}
