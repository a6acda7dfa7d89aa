public import Foundation

/// An audit event to post: one run of a script.
///
/// Posting the same value again records nothing new. Posting it with changes, such as a ``stop``,
/// records the event's next revision.
public struct Event: Sendable, Equatable, Identifiable {
    /// The `unique_id`, of up to 255 bytes, which all revisions of the event share.
    public var id: String
    /// What ran.
    public var script: String
    /// The file or program that the script belongs to.
    public var file: String
    /// Where it ran.
    public var host: String
    /// When it started.
    public var start: Date
    /// When it ended; nil while it runs.
    public var stop: Date?
    /// Any values, up to 64 KiB in all. `["outcome": "failed"]` states the outcome.
    public var notes: [JSONValue]
    /// The `updated_in`, which says what made this revision.
    public var updatedIn: String?
    /// The event's application. Only an administrator's token needs it.
    public var application: String?
    /// Refuses the post unless this is the event's current revision. 0 means that it must be new.
    public var expectedRevision: Int?

    /// Creates an event. By default it has a random id, and starts now on this host.
    public init(
        id: String? = nil, script: String, file: String, host: String? = nil, start: Date = Date(),
        stop: Date? = nil, notes: [JSONValue] = [], updatedIn: String? = nil,
        application: String? = nil, expectedRevision: Int? = nil
    ) {
        self.id = id ?? UUID().uuidString.lowercased()
        self.script = script
        self.file = file
        self.host = host ?? Self.localHost
        self.start = start
        self.stop = stop
        self.notes = notes
        self.updatedIn = updatedIn
        self.application = application
        self.expectedRevision = expectedRevision
    }

    /// `ProcessInfo.hostName` is not used, because it can wait for DNS.
    private static let localHost: String = {
        var name = [CChar](repeating: 0, count: 256)
        _ = unsafe gethostname(&name, 255)
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }()

    /// The event as a line of NDJSON, without its line feed.
    var line: [UInt8] {
        JSONValue(members: [
            ("unique_id", id), ("script_name", script), ("host_name", host), ("file_name", file),
            ("start_time", start), ("stop_time", stop), ("notes", notes.isEmpty ? nil : notes),
            ("updated_in", updatedIn), ("application", application),
            ("expected_revision", expectedRevision),
        ]).bytes.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
    }
}

/// The proof that an event is safe: on the disks of a majority of the nodes, or in the spool.
public struct Receipt: Sendable, Equatable {
    /// The event's `unique_id`.
    public let id: String
    /// The server's whole receipt, with `leaf_hash` and `salt`; nil if the event was spooled.
    public let data: JSONValue?

    /// Whether the event went to the local disk. ``Client/flush()`` or a later post sends it.
    public var spooled: Bool { data == nil }
    /// The revision's place in the log; nil if it was spooled, or its id was erased.
    public var sequence: Int? { data?["sequence"]?.int }
    /// The revision's number, from 1; nil if it was spooled, or its id was erased.
    public var revision: Int? { data?["revision"]?.int }
    /// Whether the cluster had this content already; nil if it was spooled.
    public var duplicate: Bool? { data?["duplicate"]?.bool }
    /// Whether nothing was recorded, because an event with this id was erased.
    public var erased: Bool { data?["erased"]?.bool ?? false }
}
