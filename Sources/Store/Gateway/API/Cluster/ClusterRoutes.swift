import Diagnosis
import HTTPWire
import Ledger
import PeerWire
import Records

/// Routes about the cluster as a whole: its status, settings, leader and files.
enum ClusterRoutes {
    static let all: [Route] = [
        status, readSettings, updateSettings, transfer, seal, segments, files,
    ]

    static let status: Route = .init(
        [.get, .head], "/v1/cluster", summary: "Show the cluster's status as this gateway sees it",
        permission: nil, options: .servedWithoutLeader, response: .json(.of(ClusterView.self))
    ) { request, _, state, features throws(Refusal) in
        let authority: Authority = request.credential.authority
        let showsAddresses: Bool = authority.mayAdminister && authority.permits("members", "index")
        // Whoever may read the retention setting sees all periods there.
        let seesPeriods: Bool = authority.mayAdminister && authority.permits("compactions", "index")
        return .clusterStatus(
            showsAddresses: showsAddresses, tellsAccess: authority.administersCluster,
            warnings: features.warnings.reported(to: request.credential, state),
            periodOf: seesPeriods ? nil : authority.application)
    }

    static let readSettings: Route = .init(
        [.get, .head], "/v1/cluster/settings", summary: "Read the cluster's settings",
        permission: ("cluster", "settings"), response: .json(ClusterSettingsJSON.schema)
    ) { _, _, state, _ throws(Refusal) in
        .respond(ClusterSettingsJSON.response(state))
    }

    static let updateSettings: Route = .init(
        [.post], "/v1/cluster/settings", summary: "Change the cluster's settings",
        permission: ("cluster", "settings"), body: .parameters,
        parameters: ClusterSettingRequest.parameters, response: .json(ClusterSettingsJSON.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try request.readBody(bytes)
        let (change, details) = try ClusterSettingRequest.read(&request.parameters, bytes, state)
        return .command(
            request.command(
                .directory(change), auditedAs: "cluster/settings", subject: "",
                details: details, bytes, then: .settings))
    }

    static let transfer: Route = .init(
        [.post], "/v1/cluster/transfer", summary: "Transfer leadership to another node",
        permission: ("cluster", "transfer"), body: .parameters, parameters: [NodeParameters.node],
        options: .destructive, response: .json(ClusterResponse.transferSchema)
    ) { request, bytes, _, _ throws(Refusal) in
        try request.readBody(bytes)
        let node: NodeID = try NodeParameters.node(in: request.parameters.set, bytes)
        return .cluster(.transfer(to: node), author: request.credential.id)
    }

    static let seal: Route = .init(
        [.post], "/v1/cluster/seal", summary: "Seal the open segment, for a backup",
        permission: ("cluster", "backup"), options: [.destructive, .unrecorded],
        response: .json(ClusterResponse.sealSchema)
    ) { request, _, _, _ throws(Refusal) in
        .cluster(.seal, author: request.credential.id)
    }

    static let segments: Route = .init(
        [.get, .head], "/v1/cluster/segments", summary: "List the archived segments",
        permission: ("compactions", "index"), response: .json(SegmentList.schema)
    ) { _, _, _, _ in .readLog(SegmentList()) }

    static let files: Route = .init(
        [.get], "/v1/cluster/files", summary: "Read a piece of a node's archive, for a backup",
        permission: ("cluster", "backup"),
        query: [
            .query("node", .number(UInt64(UInt32.max)), "the node whose files are read"),
            .query(
                "piece", .words(["manifest", "state", "digests", "chunk"]),
                "which part of the archive to read"),
            .sequence("index", "the segment's first index, or the index of the SEAL entry"),
            .query(
                "generation", .number(UInt64(UInt32.max)), "how often the segment was compacted"),
            .query("chunk", .number(UInt64(UInt32.max)), "which 64 KiB of the segment, from 0"),
        ], response: .media("application/octet-stream")
    ) { request, bytes, _, _ throws(Refusal) in
        try fetch(request.query, asFrame: request.head.preference("zstd-frame", in: bytes) != nil)
    }

    private static func fetch(_ query: NativeQuery, asFrame: Bool) throws(Refusal) -> RequestPlan {
        var faults: [ParameterFault] = []
        /// 0 if it is absent or invalid.
        func number(_ name: StaticString, _ limit: UInt64) -> UInt64 {
            guard let text = query.word(name) else { return 0 }
            if let number = UInt64(text), number <= limit { return number }
            faults.append(ParameterFault("\(name)", .wrongType, "a whole number"))
            return 0
        }
        let node = NodeID(UInt32(number("node", UInt64(UInt32.max))))
        let index = LogIndex(number("index", .max >> 2))
        let generation = UInt32(number("generation", UInt64(UInt32.max)))
        let chunk = UInt32(number("chunk", UInt64(UInt32.max)))
        let segment = SegmentName(firstIndex: index, generation: generation)
        var item: FetchItem?
        switch query.word("piece") {
        case "manifest": item = .manifest
        case "state": item = .stateTable(index)
        case "digests": item = .chunkDigests(segment)
        case "chunk" where asFrame: item = .frame(segment, number: chunk)
        case "chunk": item = .chunk(segment, number: chunk)
        default:
            faults.append(
                ParameterFault("piece", .unrecognized, "manifest, state, digests or chunk"))
        }
        guard faults.isEmpty, let item else { throw Refusal.judging(faults) }
        return .fetch(item, node)
    }
}
