import ExportFormat
import JSON
import PeerWire
import Records

/// The response of `GET /v1/volume`: the log's sequence at the start of each interval.
enum VolumeResponse {
    static let schema: Schema = .object([
        .required(
            "buckets",
            .array(.object([.required("time", .time), .required("sequence", .integer())]))),
        .required("until", .integer()), .required("recorded_until", .time),
        .optional("expired", ExpiryHorizon.schema),
    ])

    static func response(_ search: VolumeSearch, horizon: ExpiryHorizon? = nil) -> Response {
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.name("buckets", to: &body)
        var array = JSONArrayWriter(to: &body)
        for (time, sequence) in search.moments.dropLast() {
            array.element(to: &body)
            var bucket = JSONObjectWriter(to: &body)
            bucket.member("time", RFC3339.text(time), to: &body)
            bucket.member("sequence", sequence.value, to: &body)
            bucket.close(to: &body)
        }
        array.close(to: &body)
        if let last = search.moments.last {
            object.member("until", last.sequence.value, to: &body)
            object.member("recorded_until", RFC3339.text(last.time), to: &body)
        }
        horizon?.append(in: &object, to: &body)
        object.close(to: &body)
        return .json(body)
    }
}
