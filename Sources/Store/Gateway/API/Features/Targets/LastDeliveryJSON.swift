import JSON
import Ledger
import Records

/// The member `last_delivery` of a target, the mail server or a mail address.
enum LastDeliveryJSON {
    static let schema: Schema = .named(
        "LastDelivery",
        .object([
            .required("at", .time), .required("ok", .flag), .required("text", .text()),
        ]))
    static let mailSchema: Schema = .array(
        .object([.required("address", .text()), .required("last_delivery", schema)]))

    static func json(at time: Timestamp, error: String?) -> JSONObject {
        ["at": time, "ok": error == nil, "text": error ?? "delivered"]
    }

    /// The value of `mail_deliveries`; nil unless mail to any of the recipients was tried.
    static func mail(to recipients: [String], _ state: GatewayState) -> [JSONObject]? {
        let rows = recipients.filter { ChatTarget($0) == nil }.compactMap {
            address -> JSONObject? in
            let name = TargetOutcome.name(ofMailTo: address)
            guard let last = state.directory?.targets.lastDelivery(to: name) else { return nil }
            return [
                "address": address, "last_delivery": json(at: last.time, error: last.outcome.error),
            ]
        }
        return rows.isEmpty ? nil : rows
    }
}
