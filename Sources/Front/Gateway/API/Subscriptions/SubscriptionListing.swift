import JSON
import Ledger
import Records

extension GatewayCore {
    /// The subscriptions of all applications, by application and name. Sinks have their own list.
    func listAllSubscriptions() -> Answer {
        let rows: [SubscriptionRow] = (directory?.subscriptions ?? []).filter { $0.sink == nil }
        var body: [UInt8] = []
        var object: JSONObjectWriter = JSONObjectWriter(to: &body)
        object.name("subscriptions", to: &body)
        var array: JSONArrayWriter = JSONArrayWriter(to: &body)
        for row in rows.sorted(by: { ($0.application, $0.name) < ($1.application, $1.name) }) {
            array.element(to: &body)
            SubscriptionAnswer.append(row, logEnd: logEnd, at: moment.wall, to: &body)
        }
        array.close(to: &body)
        object.close(to: &body)
        return Self.json(body)
    }
}
