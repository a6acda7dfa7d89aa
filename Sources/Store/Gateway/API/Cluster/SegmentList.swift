import Crypto
import JSON
import PeerWire
import Records
import SegmentLog

/// Responds with the archived segments in the manifest of the leader, or else of any node.
struct SegmentList: BufferedReader {
    static let schema: Schema = .object([
        .required(
            "segments",
            .array(
                .object([
                    .required("first_sequence", .integer()), .required("next_sequence", .integer()),
                    .required("bytes", .integer()), .required("generation", .integer()),
                    .required("sealed_at", .time),
                ])))
    ])

    var firstQuestion: Query.Subject? { nil }
    var firstFetch: FetchItem? { .manifest }

    mutating func advance(
        _ input: ReadInput, _ context: ReaderContext, _ state: GatewayState
    ) throws(Refusal) -> [ExchangeAction] {
        guard case .fetched(let found, _, _) = input else { return [.fetch(.manifest)] }
        guard let found, found.outcome == .found,
            let manifest = Manifest(found.bytes.span, SHA256())
        else { throw Refusal(.notReady) }
        let segments = manifest.segments.map { segment -> JSONObject in
            [
                "first_sequence": segment.firstSequence.value,
                "next_sequence": segment.nextSequence.value, "bytes": segment.byteCount,
                "generation": segment.generation, "sealed_at": segment.seal.timestamp,
            ]
        }
        return [.respond(.json(["segments": segments]))]
    }
}
