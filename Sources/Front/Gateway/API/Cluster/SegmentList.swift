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
        var output: [UInt8] = []
        var body = JSONObjectWriter(to: &output)
        body.name("segments", to: &output)
        var array = JSONArrayWriter(to: &output)
        for segment in manifest.segments {
            array.element(to: &output)
            var object = JSONObjectWriter(to: &output)
            object.member("first_sequence", segment.firstSequence.value, to: &output)
            object.member("next_sequence", segment.nextSequence.value, to: &output)
            object.member("bytes", UInt64(segment.byteCount), to: &output)
            object.member("generation", UInt64(segment.generation), to: &output)
            object.member("sealed_at", RFC3339.text(segment.seal.timestamp), to: &output)
            object.close(to: &output)
        }
        array.close(to: &output)
        body.close(to: &output)
        return [.respond(.json(output))]
    }
}
