import Bytes
import HTTPWire
import Ledger
import PeerWire
import Records

/// The Merkle tree over all events, served as C2SP tlog-tiles specifies.
enum ProofRoutes {
    static let all: [Route] = [checkpoint, key, proof, consistency, tile, anchor]

    static let checkpoint: Route = .init(
        [.get, .head], "/tlog/checkpoint", summary: "Get the newest signed checkpoint of the log",
        permission: nil, options: .publishable, response: .media("text/plain"), extraStatuses: [404]
    ) { _, _, _, _ in .fetch(.tree(.checkpoint), nil) }

    static let key: Route = .init(
        [.get, .head], "/tlog/vkey", summary: "Get the public key that verifies checkpoints",
        permission: nil, options: .publishable, response: .media("text/plain"), extraStatuses: [404]
    ) { _, _, _, _ in .fetch(.tree(.key), nil) }

    static let proof: Route = .init(
        [.get, .head], "/tlog/proof", summary: "Get the proof that an event is in the log",
        permission: nil,
        query: [.sequence("sequence", "the position in the log of the revision to prove")],
        options: .publishable, response: .media("text/plain"), extraStatuses: [404]
    ) { request, bytes, _, _ throws(Refusal) in
        // `request.query` is empty where the tree is published.
        let query = try NativeQuery(request.head.query, bytes, of: request.route)
        var faults: [ParameterFault] = []
        if let sequence = query.sequence("sequence", &faults) {
            return .fetch(.tree(.inclusion(sequence)), nil)
        }
        if faults.isEmpty { faults = [ParameterFault("sequence", .missing, "that of an event")] }
        throw Refusal.judging(faults)
    }

    static let consistency: Route = .init(
        [.get, .head], "/tlog/consistency",
        summary: "Get the proof that the newest checkpoint extends an older one", permission: nil,
        query: [.sequence("old", "the size of the older checkpoint")], options: .publishable,
        response: .media("text/plain"), extraStatuses: [404]
    ) { request, bytes, _, _ throws(Refusal) in
        let query = try NativeQuery(request.head.query, bytes, of: request.route)
        var faults: [ParameterFault] = []
        if let old = query.sequence("old", &faults) {
            return .fetch(.tree(.consistency(from: old.value)), nil)
        }
        if faults.isEmpty { faults = [ParameterFault("old", .missing, "the size of a checkpoint")] }
        throw Refusal.judging(faults)
    }

    static let tile: Route = .init(
        [.get, .head], "/tlog/tile/{tile}", summary: "Get a tile of the tree, or its leaf entries",
        permission: nil,
        query: [
            .path(
                "tile", of: .unowned,
                "LEVEL/NUMBER or entries/NUMBER, then .p/WIDTH if it is partial")
        ],
        options: [.publishable, .restOfPath], response: .media("application/octet-stream"),
        extraStatuses: [404]
    ) { request, bytes, _, _ in
        // Not percent-decoded: a tile has one path.
        let path: [UInt8] = bytes.copy(request.route.path.parameter(in: request.head.path))
        guard let tile = TreeItem(path: String(decoding: path, as: UTF8.self)) else {
            return .respond(.notFound(request.id))
        }
        return .fetch(.tree(tile), nil)
    }

    static let anchor: Route = .init(
        [.post], "/v1/cluster/anchor",
        summary: "Keep a backup's checkpoint provable when events expire",
        permission: ("cluster", "backup"),
        query: [
            .query(
                "name", .words(["backup-checkpoint", "backup-previous"]),
                "which of a backup's checkpoints has this size"),
            .sequence("size", "the number of events in that checkpoint"),
        ], options: .unrecorded, response: .json(TreeResponse.anchorSchema), extraStatuses: [404]
    ) { request, _, _, _ throws(Refusal) in
        var faults: [ParameterFault] = []
        var holder: UInt64?
        switch request.query.word("name") {
        case "backup-checkpoint": holder = TreeAnchors.backupCheckpoint
        case "backup-previous": holder = TreeAnchors.backupPrevious
        case let name:
            faults.append(
                ParameterFault(
                    "name", name == nil ? .missing : .unrecognized,
                    "backup-checkpoint or backup-previous"))
        }
        let size: Sequence? = request.query.sequence("size", &faults)
        if request.query.word("size") == nil {
            faults.append(ParameterFault("size", .missing, "a number of events"))
        }
        guard let holder, let size else { throw Refusal.judging(faults) }
        return .fetch(.tree(.anchor(holder: holder, size: size.value)), nil)
    }
}
