import Bytes
import JSON
package import PeerWire
package import Records

/// A read of one event, or of its history.
package struct ReadPlan: Sendable {
    package let access: EventAccess
    package let uniqueID: [UInt8]
    package let revision: Revision?
    package let history: Bool
    /// The refusal if `revision` is not the newest; nil if the reader may see any.
    let refusalOfOlder: Refusal?
    package let surface: Route.Surface
    package let stale: Bool
    /// Any node may reply that has everything recorded through this sequence.
    package let after: Sequence?
    package let views: Views

    package var subject: Query.Subject {
        .event(
            uniqueID: uniqueID, revision: refusalOfOlder == nil ? revision : nil, history: history,
            reach: access.reach)
    }

    /// Plans `audit_events_fmp/read` and `history`.
    static func compatible(
        _ request: inout Request, _ bytes: Span<UInt8>, history: Bool, _ state: GatewayState
    ) throws(Refusal) -> ReadPlan {
        let uniqueID: [UInt8] = Self.readUniqueID(&request.parameters)
        let revision: Revision? = history ? nil : Self.readRevision(&request.parameters, bytes)
        request.parameters.readViews()
        let plan = try ReadPlan(
            request, of: uniqueID, revision: revision, history: history, state)
        try request.parameters.validate()
        return plan
    }

    /// Plans `GET /v1/events/{unique_id}`.
    static func native(
        _ request: Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> ReadPlan {
        let uniqueID: [UInt8] = try request.pathParameter(bytes)
        var faults: [ParameterFault] = []
        let revision: Sequence? = request.query.sequence("revision", &faults)
        if revision == .zero {
            faults.append(ParameterFault("revision", .notAllowed, "the first one is 1"))
        }
        let history: Bool = request.query.flag("history", &faults)
        let stale: Bool = request.query.flag("stale", &faults)
        let after: Sequence? = request.query.after(isStale: stale, &faults)
        let plan = try ReadPlan(
            request, of: uniqueID, revision: revision.map { Revision(UInt32(clamping: $0.value)) },
            history: history, stale: stale, after: after, state)
        guard faults.isEmpty else { throw Refusal.judging(faults) }
        return plan
    }

    /// Authorizes the read. An older revision needs the permission for the history, also when it is
    /// asked for by number.
    private init(
        _ request: Request, of uniqueID: [UInt8], revision: Revision?, history: Bool,
        stale: Bool = false, after: Sequence? = nil, _ state: GatewayState
    ) throws(Refusal) {
        var access = try EventAccess(request.credential, to: history ? .history : .read, state)
        var refusal: Refusal?
        if revision != nil {
            do throws(Refusal) {
                access = try EventAccess(request.credential, to: .history, state)
            } catch {
                refusal = error
            }
        }
        self.access = access
        self.uniqueID = uniqueID
        self.revision = revision
        self.history = history
        refusalOfOlder = refusal
        surface = request.route.surface
        self.stale = stale
        self.after = after
        views = request.views(state)
    }

    private static func readUniqueID(_ parameters: inout ParameterReader) -> [UInt8] {
        switch parameters.set[.uniqueID] {
        case .absent: parameters.fault(.uniqueID, .missing, "it is required")
        case .value: parameters.fault(.uniqueID, .wrongType, "a string")
        case .text(let range):
            if !range.isEmpty { return Array(parameters.set.text[range]) }
            parameters.fault(.uniqueID, .empty, "at least one character")
        }
        return []
    }

    private static func readRevision(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> Revision? {
        switch parameters.set[.revision] {
        case .absent: return nil
        case .text(let range):
            if range.isEmpty { return nil }
        case .value(let node):
            if let number = parameters.set.document.integer(node, from: bytes), number > 0 {
                return Revision(UInt32(clamping: number))
            }
        }
        parameters.fault(.revision, .wrongType, "a whole number from 1")
        return nil
    }
}
