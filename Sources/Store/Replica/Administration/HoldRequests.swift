import Ledger
import PeerWire
import Records

// The leader's handling of requests about the holds of single events.

/// An event's owner cannot be read now. The gateway asks again.
struct UnreadOwner: Error {}

extension ReplicatedLog {
    /// The reach of a credential's `holds/ACTION`. An empty `application` is the credential's own.
    func holdReach(of id: TokenID, as application: String = "", to action: String) -> ObjectReach {
        ObjectReach(
            of: ledger.directory.authority(of: id, application: application), to: ("holds", action),
            in: ledger.directory)
    }

    /// The reach of a command that adds or releases a hold.
    func holdReach(of request: CommandRequest) -> ObjectReach {
        let author = request.command.author
        return holdReach(
            of: author, as: request.application,
            to: request.command.change.permission(of: author)?.action ?? "")
    }

    /// Why the hold is not proposed.
    mutating func refusal(
        ofHolding id: [UInt8], by author: ObjectReach, _ turn: inout Turn
    ) -> CommandReply.Outcome? {
        do throws(UnreadOwner) {
            guard try covers(id, author, &turn) else { return .objected(.beyondAuthor) }
            if ledger.isClosed(id) { return .closed }
            let holds = ledger.retention.holds
            if holds.count < Retention.holdLimit || ledger.retention.hold(of: id) != nil {
                return nil
            }
            let owner = try application(ofEvent: id, &turn)
            var room = SharedRoom.reserve(of: Retention.holdLimit)
            for hold in holds {
                if try application(ofEvent: hold.uniqueID, &turn) == owner { room -= 1 }
                if room == 0 { return .full }
            }
            return nil
        } catch {
            return CommandReply.Outcome.none
        }
    }

    /// Why the release is not proposed.
    mutating func refusal(
        ofReleasing id: [UInt8], by author: ObjectReach, _ turn: inout Turn
    ) -> CommandReply.Outcome? {
        guard let isCovered = try? covers(id, author, &turn) else {
            return CommandReply.Outcome.none
        }
        guard isCovered else { return .objected(.beyondAuthor) }
        return ledger.retention.hold(of: id) == nil ? .unknownID : nil
    }

    /// One page of the holds that the reader reaches.
    mutating func holds(
        after uniqueID: [UInt8], for reader: ObjectReach, _ turn: inout Turn
    ) -> ClusterReply.Outcome {
        let holds = ledger.retention.holds
        let start = holds.partitionPoint { !uniqueID.lexicographicallyPrecedes($0.uniqueID) }
        var rows: [HoldsPage.Row] = []
        for hold in holds[start...] {
            guard let isCovered = try? covers(hold.uniqueID, reader, &turn) else { return .none }
            guard isCovered else { continue }
            guard rows.count < HoldsPage.limit else {
                return .holds(HoldsPage(rows: rows, hasMore: true))
            }
            rows.append(
                HoldsPage.Row(
                    uniqueID: hold.uniqueID, reason: hold.reason, author: hold.author,
                    since: hold.since))
        }
        return .holds(HoldsPage(rows: rows, hasMore: false))
    }

    mutating func covers(
        _ id: [UInt8], _ reach: ObjectReach, _ turn: inout Turn
    ) throws(UnreadOwner) -> Bool {
        if reach.coversAll { return true }
        return reach.covers(.hold(application: try application(ofEvent: id, &turn)))
    }

    /// nil if there is no such event, or it belongs to no application.
    mutating func application(
        ofEvent id: [UInt8], _ turn: inout Turn
    ) throws(UnreadOwner) -> String? {
        do {
            let key = ledger.index.key(id.span, 0..<id.count)
            guard let newest = try ledger.index.newest(of: key, withOverlay: true) else {
                return nil
            }
            if let owner = try owner(of: newest, &turn) {
                return ledger.application(of: owner)?.slug
            }
        } catch {
            turn.failure = .index(error.reason)
        }
        throw UnreadOwner()
    }
}
