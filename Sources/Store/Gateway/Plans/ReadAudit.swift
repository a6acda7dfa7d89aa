import Bytes
import JSON
import Ledger
import PeerWire
package import Records

/// The contents of a read's audit record.
package struct AuditedRead: Sendable {
    /// Its action; nil for the route's permission.
    var permission: Route.Permission?
    /// The unique_id of the requested event; empty unless the read names a single event.
    var uniqueID: [UInt8] = []
    /// nil for the request's parameters.
    var details: [UInt8]?
}

/// Records who read events and what they asked for. The administrative event is in the log before the
/// response begins.
package struct ReadAudit {
    private var recordedBackups: RecordedBackups = .init()

    /// Records a read, then continues with `plan`. `uniqueID` is that of the one event asked for, or
    /// empty. The record holds its mark, which says nothing once the event is erased.
    static func command(
        _ action: String, subject: String = "", uniqueID: [UInt8], details: [UInt8],
        by credential: Credential,
        id: Identifier, on surface: Route.Surface = .native, then plan: RequestPlan
    ) -> CommandPlan {
        CommandPlan(
            command: DirectoryCommand(
                request: id, author: credential.id, change: .look(at: uniqueID)),
            record: AuditRecord.encode(action, subject, RawJSON(details), by: credential),
            surface: surface,
            then: plan)
    }

    /// `plan`, preceded by a record if it is a search, a read, a replay or a backup.
    mutating func recording(_ plan: RequestPlan, of request: Request, _ bytes: Span<UInt8>)
        -> RequestPlan
    {
        var read = AuditedRead()
        switch plan {
        case .read(let one): read.uniqueID = one.uniqueID
        case .readLog(let reader):
            guard let audited = reader.auditedRead else { return plan }
            read = audited
        case .cluster(.seal, _): break
        case .fetch(.chunk, _), .fetch(.frame, _), .fetch(.stateTable, _):
            if recordedBackups.covers(request.credential.id, now: request.time.now) { return plan }
        case .fetch(.entries, _):
            if recordedBackups.extend(request.credential.id, now: request.time.now) { return plan }
        default: return plan
        }
        guard read.uniqueID.count <= Limits.shortStringBytes,
            let permission = read.permission ?? request.route.permission
        else { return plan }
        let asked =
            request.route.surface == .native && request.route.body != .parameters
            ? request.query.json(without: ["unique_id"])
            : Self.parameters(request.parameters.set, of: request.route, bytes).jsonBytes
        return .command(
            Self.command(
                "\(permission.resource)/\(permission.action)", uniqueID: read.uniqueID,
                details: read.details ?? asked, by: request.credential,
                id: Entropy(request.randomBytes()).request, on: request.route.surface, then: plan))
    }

    /// The command is in the log, and what follows it is carried out next.
    package mutating func noteRecorded(_ command: CommandPlan, now: Instant) {
        recordedBackups.add(command, now: now)
    }

    /// The parameters of a search or read, as a JSON object without its token and unique_id.
    private static func parameters(_ set: ParameterSet, of route: Route, _ bytes: Span<UInt8>)
        -> JSONObject
    {
        var object: JSONObject = [:]
        for name in route.parameters.map(\.name) where ![.token, .uniqueID].contains(name) {
            switch set[name] {
            case .absent: continue
            case .text(let range):
                let isUniqueID = set.text[range].starts(with: "unique_id:".utf8)
                guard name != .filters || !isUniqueID else { continue }
                object.add(name.text, String(decoding: set.text[range], as: UTF8.self))
            case .value(let node) where name == .filters:
                object.add(name.text, filters(set, node, bytes))
            case .value(let node):
                object.add(name.text, RawJSON(bytes.copy(set.document[node].range)))
            }
        }
        return object
    }

    private static func filters(_ set: ParameterSet, _ node: Int, _ bytes: Span<UInt8>) -> [String]
    {
        var filters: [String] = []
        var element = set.document.firstChild(of: node)
        while let current = element {
            if let text = set.document.string(current, from: bytes), !text.hasPrefix("unique_id:") {
                filters.append(text)
            }
            element = set.document.next(after: current, in: node)
        }
        return filters
    }
}
