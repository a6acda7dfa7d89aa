public import Foundation

/// What a replay or subscription delivers. A copy stays right if it applies each row in order.
public enum Row: Sendable, Equatable {
    /// Store the revision in place of the event's earlier one, if it is ``RecordedEvent/current``.
    case event(RecordedEvent)
    /// Delete the revisions in its ranges.
    case removal(Removal)
    /// Empty the copy. All events follow.
    case restart(Restart)

    /// The position after this row. Store it together with the row's effect, and pass it to
    /// ``Client/replay(after:follow:query:fields:)`` to continue.
    public var cursor: String {
        switch self {
        case .event(let event): event.position?.description ?? ""
        case .removal(let removal): removal.cursor
        case .restart(let restart): restart.cursor
        }
    }
}

/// Revisions that were removed from the log.
public struct Removal: Sendable, Equatable {
    /// Their sequences. A range may include some that you never got, and may come again.
    public let ranges: [ClosedRange<Int>]
    /// Such as `erased`, `expired` or `compacted`.
    public let reason: String
    let cursor: String
}

/// The notice that a copy no longer matches the log.
public struct Restart: Sendable, Equatable {
    /// Such as `restored`.
    public let reason: String
    let cursor: String
}

/// One revision of an event, as the cluster has it.
///
/// What a replay's `fields` leave out is nil or empty.
public struct RecordedEvent: Sendable, Equatable, Identifiable, CustomStringConvertible {
    /// The `unique_id`, which all revisions of the event share.
    public let id: String
    /// The revision's place in the log.
    public let sequence: Int
    /// The whole row, with the API's names.
    public let data: JSONValue
    fileprivate let position: Cursor?

    /// nil for a row that is no event, or only marks the place of a removed one.
    init?(_ row: JSONValue, position: Cursor? = nil) {
        guard let id = row["unique_id"]?.string, let sequence = row["sequence"]?.int,
            row["erased"]?.bool != true, row["compacted"]?.bool != true
        else { return nil }
        self.id = id
        self.sequence = sequence
        self.data = row
        self.position = position
    }

    /// The whole row as the server sent it.
    public var json: String { data.description }
    /// The same as ``json``.
    public var description: String { json }
    /// False for a revision that does not replace the earlier one, such as a start that arrived
    /// after its stop.
    public var current: Bool { data["current"]?.bool ?? true }
    /// The revision's number, from 1.
    public var revision: Int? { data["revision"]?.int }
    /// What ran.
    public var script: String { data["script_name"]?.string ?? "" }
    /// The file or program that the script belongs to.
    public var file: String { data["file_name"]?.string ?? "" }
    /// Where it ran.
    public var host: String { data["host_name"]?.string ?? "" }
    /// When it started.
    public var start: Date? { try? data["start_time_utc"]?.decode() }
    /// When it ended; nil while it runs.
    public var stop: Date? { try? data["stop_time_utc"]?.decode() }
    /// When the cluster recorded this revision.
    public var recordedAt: Date? { try? data["recorded_at"]?.decode() }
    /// The notes, exactly as they were posted.
    public var notes: [JSONValue] { data["notes"]?.array ?? [] }
    /// `ok`, `failed` or `running`.
    public var outcome: String { data["outcome"]?.string ?? "" }
    /// The application that owns the event.
    public var application: String? { data["application"]?.string }
}

/// A reader's position, written `LOG:NEXT:SEEN` as in the Python library.
struct Cursor: Equatable, CustomStringConvertible {
    /// The `Daybook-Log` that the sequences belong to; empty before the first response.
    var log: String = ""
    var next: Int = 0
    /// Restart rows before this sequence were dealt with.
    var seen: Int = 0

    var description: String { "\(log):\(next):\(seen)" }

    /// Moves past a row of the server, and returns it unless a copy must ignore it.
    /// After a restart, the cursor points to the beginning.
    mutating func advance(over row: JSONValue) throws -> Row? {
        guard let sequence = row["sequence"]?.int, sequence >= 0, sequence < .max else {
            return nil
        }
        var after = Cursor(log: log, next: sequence + 1, seen: seen)
        var result: Row?
        if let event = RecordedEvent(row, position: after) {
            result = .event(event)
        } else if let removal = row["removal"] {
            guard let pairs: [[Int]] = try? removal["sequences"]?.decode(),
                pairs.allSatisfy({ $0.count == 2 && $0[0] <= $0[1] })
            else { throw DaybookError.unexpected("a removal has no valid ranges") }
            let reason = removal["reason"]?.string ?? ""
            result = .removal(
                Removal(ranges: pairs.map { $0[0]...$0[1] }, reason: reason, cursor: "\(after)"))
        } else if let restart = row["restart"], sequence >= seen {
            after = Cursor(log: log, next: 0, seen: sequence + 1)
            result = .restart(Restart(reason: restart["reason"]?.string ?? "", cursor: "\(after)"))
        }
        self = after
        return result
    }
}

extension Cursor {
    /// Empty text means the beginning.
    init(parsing text: String) throws {
        self.init()
        if text.isEmpty { return }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, !parts[0].isEmpty,
            parts[0].allSatisfy({ $0.isASCII && $0.isHexDigit }),
            let next = Int(parts[1]), let seen = Int(parts[2]), next >= 0, seen >= 0
        else { throw DaybookError(.configuration, "\"\(text)\" is not the cursor of a row") }
        self.init(log: String(parts[0]), next: next, seen: seen)
    }
}
