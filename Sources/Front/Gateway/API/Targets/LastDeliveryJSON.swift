import JSON
import Ledger
import Records

/// The member `last_delivery` of a target, the mail server or a mail address.
enum LastDeliveryJSON {
    static let schema: Schema = .object([
        .required("at", .time), .required("ok", .flag), .required("text", .text()),
    ])
    static let mailSchema: Schema = .array(
        .object([.required("address", .text()), .required("last_delivery", schema)]))

    static func add(
        at time: Timestamp, error: String?, in parent: inout JSONObjectWriter,
        to body: inout [UInt8]
    ) {
        parent.name("last_delivery", to: &body)
        var object = JSONObjectWriter(to: &body)
        object.member("at", RFC3339.text(time), to: &body)
        object.member("ok", error == nil, to: &body)
        object.member("text", error ?? "delivered", to: &body)
        object.close(to: &body)
    }

    /// Adds `mail_deliveries`, if mail to any of the recipients was tried.
    static func addMail(
        to recipients: [String], _ state: GatewayState, in parent: inout JSONObjectWriter,
        to body: inout [UInt8]
    ) {
        let known = recipients.filter { ChatTarget($0) == nil }.compactMap { address in
            state.directory?.targets.lastDelivery(to: TargetOutcome.name(ofMailTo: address))
                .map { (address, $0) }
        }
        guard !known.isEmpty else { return }
        parent.name("mail_deliveries", to: &body)
        var array = JSONArrayWriter(to: &body)
        for (address, last) in known {
            array.element(to: &body)
            var row = JSONObjectWriter(to: &body)
            row.member("address", address, to: &body)
            add(at: last.time, error: last.outcome.error, in: &row, to: &body)
            row.close(to: &body)
        }
        array.close(to: &body)
    }
}
