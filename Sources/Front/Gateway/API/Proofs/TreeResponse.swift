import PeerWire

/// The responses of `ProofRoutes`.
enum TreeResponse {
    /// `fetched` is nil if no node replied.
    static func response(
        _ fetched: Fetched?, to item: TreeItem, requestID: String, _ state: GatewayState
    ) -> Response {
        switch fetched?.outcome {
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

    private static func found(_ item: TreeItem, _ body: [UInt8]) -> Response {
        let (type, caching): (StaticString, String) =
            switch item {
            case .tile, .leafEntries: ("application/octet-stream", "max-age=31536000, immutable")
            case .checkpointSize, .checkpoint, .key, .inclusion, .moment, .run, .inclusionPath,
                .consistency:
                ("text/plain; charset=utf-8", "max-age=5")
            }
        return Response(
            status: 200, contentType: type, body: body, headers: [("Cache-Control", caching)],
            isCompressible: true)
    }
}
