import JSON
import Records

/// The stored record of an administrative event.
enum AuditRecord {
    static let noDetails: [UInt8] = Array("{}".utf8)

    /// Empty if it would be too long, which `RequestPlan.validated` refuses.
    static func encode(
        _ action: String, _ subject: String, _ details: [UInt8], by credential: Credential
    ) -> [UInt8] {
        RecordEncoder.administration(
            action: action, subject: subject, details: details, application: credential.application,
            writtenBy: String(decoding: credential.writtenBy, as: UTF8.self)) ?? []
    }

    /// A JSON object of texts, in this order.
    static func details(_ members: KeyValuePairs<String, String>) -> [UInt8] {
        var json: [UInt8] = []
        var object = JSONObjectWriter(to: &json)
        for (name, value) in members {
            object.name(name, to: &json)
            JSONWriter.append(value, to: &json)
        }
        object.close(to: &json)
        return json
    }
}
