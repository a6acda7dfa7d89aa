import JSON
import PeerWire
import Records

/// The responses of `ProofRoutes`.
enum TreeResponse {
    static let anchorSchema: Schema = .object([.required("anchored", .flag)])

    /// `fetched` is nil if no node replied.
    static func response(
        _ fetched: Fetched?, to item: TreeItem, requestID: String, _ state: GatewayState
    ) -> Response {
        if let minimumIndex = fetched?.minimumIndex {
            return .problem(404, "expired", reason(item, minimumIndex: minimumIndex), requestID)
        }
        if case .anchor = item { return anchorResponse(fetched, requestID: requestID, state) }
        return switch fetched?.outcome {
        case .found: found(item, fetched?.bytes ?? [])
        case .absent:
            .problem(
                404, "not-in-tree",
                "No checkpoint reaches so far yet, or the nodes cannot sign one: they have no key "
                    + "(see `daybook tlog create-key`), or their OpenSSL has no Ed25519 (see their "
                    + "logs).", requestID)
        case .damaged, nil:
            state.refuse(
                Refusal(
                    .notReady,
                    "No leader has confirmed the newest checkpoint, or no node that has the tree "
                        + "and the key responds. Try again."), on: .native, requestID: requestID)
        }
    }

    private static func reason(_ item: TreeItem, minimumIndex: UInt64) -> String {
        switch item {
        case .tile, .leafEntries:
            "Events of this tile have expired. Tiles of level 0 and of entries begin at index "
                + "\(minimumIndex); /tlog/proof still proves the events that remain before it."
        case .inclusion(let sequence):
            "Event \(sequence.value) has expired or was dropped as damaged, so the log no longer "
                + "has its proof. A proof that was saved earlier is still valid."
        case .consistency(let old):
            "Consistency from \(old) events cannot be proven any more, because the events around "
                + "that size have expired. That does not mean that the log has changed."
        default: "The proof needs hashes of events that have expired."
        }
    }

    private static func anchorResponse(
        _ fetched: Fetched?, requestID: String, _ state: GatewayState
    ) -> Response {
        switch fetched?.outcome {
        case .found: .json(["anchored": true])
        case .absent:
            .problem(404, "not-in-tree", "The log has fewer events.", requestID)
        case .damaged, nil:
            state.refuse(
                Refusal(.notReady, "No leader has recorded the anchor. Try again."), on: .native,
                requestID: requestID)
        }
    }

    private static func found(_ item: TreeItem, _ body: [UInt8]) -> Response {
        let (type, caching): (StaticString, String) =
            switch item {
            case .tile, .leafEntries: ("application/octet-stream", "max-age=31536000, immutable")
            case .checkpointSize, .checkpoint, .key, .inclusion, .moment, .run, .inclusionPath,
                .consistency, .anchor, .earlyCheckpoint:
                ("text/plain; charset=utf-8", "max-age=5")
            }
        return Response(
            status: 200, contentType: type, body: body, headers: [("Cache-Control", caching)],
            isCompressible: true)
    }
}
