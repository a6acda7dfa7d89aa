import Crypto
import Ledger
import Linux
import Reading
import Records
import Replica
import SegmentLog

/// What a node lacks to start and peers may have, as the failure of its start tells.
struct StartShortage {
    /// Ends the start of a node whose log has to be replaced.
    struct DifferingLog: Error, CustomStringConvertible {
        let description = "its events are not those of a majority"
    }

    let identity: DiskIdentity
    /// Whom it asks.
    let members: MemberList
    let repair: any StartRepair
    /// What is damaged, in words, and what else to say of it.
    let what: String
    let fields: [(String, String)]
    /// The repair gives up the whole log for the majority's.
    var replacesLog: Bool = false

    /// Whether a start that ended with `failure` lacks something.
    static func causes(_ failure: any Error) -> Bool {
        failure is FaultyTail || failure is ReadFailure || failure is ReplicaFailure
            || failure is DifferingLog
    }

    /// Reads what is left of the log. Throws a NodeFailure when no peer can help.
    static func behind(
        _ failure: any Error, of configuration: NodeConfiguration
    ) throws -> StartShortage {
        let disk = try DirectoryDisk(path: configuration.directory)
        let found =
            failure is FaultyTail
            ? try ofTail(on: disk, in: configuration.directory)
            : try ofSegments(after: failure, on: disk, configuration)
        guard let found else {
            throw NodeDirectory.explained(failure, in: configuration.directory)
        }
        return found
    }

    /// nil when there are no others.
    private static func ofTail(
        on disk: DirectoryDisk, in directory: String
    ) throws -> StartShortage? {
        guard let remains = try TailRemains(disk: disk) else {
            throw NodeFailure("\(directory) no longer appears damaged: start the node again")
        }
        let identity = remains.recovered.identity
        let members = try MemberList.members(of: remains.recovered, ArchiveSource(disk: disk))
        let named = members.rows.map(\.id) + (remains.tail.voterChanges ?? []).flatMap(\.nodes)
        guard named.contains(where: { $0 != identity.nodeID }) else { return nil }
        return StartShortage(
            identity: identity, members: members,
            repair: StartTailRepair(
                remains: remains, disk: disk, members: members, seed: RandomBytes.makeSeed()),
            what: "the end of the log", fields: fields(of: remains.tail))
    }

    /// nil when there are no others, or it is no segment that the start met.
    private static func ofSegments(
        after failure: any Error, on disk: DirectoryDisk, _ configuration: NodeConfiguration
    ) throws -> StartShortage? {
        let recovered = try NodeDirectory.recover(
            configuration.directory, settings: configuration.settings.log)
        if let replacement = try StartLogReplacement(
            recovered: recovered, disk: disk, settings: configuration.settings,
            seed: RandomBytes.makeSeed())
        {
            return StartShortage(
                identity: recovered.identity, members: replacement.members, repair: replacement,
                what: "the log", fields: [("found", "\(failure)")], replacesLog: true)
        }
        let repair = StartSegmentRepair(
            after: failure, recovered: recovered, disk: disk, settings: configuration.settings,
            seed: RandomBytes.makeSeed())
        return repair.map {
            StartShortage(
                identity: recovered.identity, members: $0.members, repair: $0,
                what: "a segment that the start has to read", fields: [("found", "\(failure)")])
        }
    }

    static func fields(of tail: FaultyTail) -> [(String, String)] {
        [
            ("file", tail.file), ("offset", "\(tail.offset)"), ("found", tail.defect.text),
            ("entries", "\(tail.firstIndex)-\(tail.lastPosition.index)"),
        ]
    }
}
