import Crypto
import JSON
package import Ledger
import Records

/// The response to `GET /v1/targets`.
package enum TargetList {
    static let schema: Schema = .object([
        .required("targets", .array(.text())), .required("mail", .flag), .optional("from", .text()),
        .optional("details", .array(detailSchema)), .optional("can_change", .flag),
        .optional("has_key", .flag),
    ])

    private static let detailSchema: Schema = .object([
        .required("name", .text()), .required("kind", .nullable(.text())),
        .required("source", .words(["stored", "file"])), .required("readable", .flag),
        .required("used_by", .array(.text())),
        .optional("last_delivery", LastDeliveryJSON.schema),
    ])

    /// Every monitor may send to every target, so all are listed. Only a reader who may create targets
    /// learns what uses them.
    package static func response(
        for reader: Authority, requestID: String, _ state: GatewayState
    ) -> Response {
        let site = state.targetSite
        guard let files = site.files?.filter(ChatTarget.isName)
        else {
            let refusal = Refusal(
                .notReady, "This gateway cannot list its --sink-secrets directory.")
            return state.refuse(refusal, on: .native, requestID: requestID)
        }
        let book = state.directory?.targets ?? TargetBook()
        let names = Set(files + book.rows.map(\.name)).sorted()
        let mayCreate = reader.permits("targets", "create")
        let reach = ObjectReach(
            of: reader, to: ("targets", "create"), in: state.directory ?? Directory())
        let uses = mayCreate ? uses(state) : [:]
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        // An alert to the heartbeat's URL would pass for a heartbeat.
        object.member("targets", names.filter { $0 != site.heartbeat }, to: &body)
        object.member("mail", state.sendsMail, to: &body)
        if !state.mailSender.isEmpty { object.member("from", state.mailSender, to: &body) }
        object.name("details", to: &body)
        var array = JSONArrayWriter(to: &body)
        for name in names {
            array.element(to: &body)
            appendDetail(
                name, usedBy: labels(of: uses[name] ?? [], within: reach), state, to: &body)
        }
        array.close(to: &body)
        object.member("can_change", mayCreate && state.logRules >= .v5, to: &body)
        object.member("has_key", site.key != nil, to: &body)
        object.close(to: &body)
        return .json(body)
    }

    /// `Directory.targetUses`, with this gateway's heartbeat.
    static func uses(_ state: GatewayState) -> [String: [TargetUse]] {
        var uses = state.directory?.targetUses ?? [:]
        if let name = state.targetSite.heartbeat {
            uses[name, default: []].append(TargetUse("the heartbeat"))
        }
        return uses
    }

    /// One label stands for all uses beyond the reach, so that the target does not look unused.
    private static func labels(of uses: [TargetUse], within reach: ObjectReach) -> [String] {
        let shown = uses.filter { reach.covers(.target(uses: [$0])) }.map(\.label)
        return shown.count < uses.count ? shown + ["others beyond your reach"] : shown
    }

    /// A file hides a stored target of its name, as it does for deliveries.
    private static func appendDetail(
        _ name: String, usedBy uses: [String], _ state: GatewayState, to body: inout [UInt8]
    ) {
        let row = state.targetSite.hasFile(name) ? nil : state.directory?.targets.row(named: name)
        var object = JSONObjectWriter(to: &body)
        object.member("name", name, to: &body)
        object.name("kind", to: &body)
        if let row {
            JSONWriter.append(row.kind.slug, to: &body)
        } else {
            JSONWriter.appendNull(to: &body)
        }
        object.member("source", row == nil ? "file" : "stored", to: &body)
        object.member("readable", !state.targetSite.unreadable.contains(name), to: &body)
        object.member("used_by", uses, to: &body)
        if let last = lastDelivery(to: name, state) {
            LastDeliveryJSON.add(at: last.time, error: last.error, in: &object, to: &body)
        }
        object.close(to: &body)
    }

    /// The newest among alerts, tests, and the events of the sink of this name.
    private static func lastDelivery(
        to name: String, _ state: GatewayState
    ) -> (time: Timestamp, error: String?)? {
        var known: [(time: Timestamp, error: String?)] = []
        if let last = state.directory?.targets.lastDelivery(to: name) {
            known.append((last.time, last.outcome.error))
        }
        if let health = state.directory?.sink(name)?.sink?.history.health {
            known += [(health.lastSuccessAt, nil), (health.lastErrorAt, health.lastError)]
        }
        return known.filter { $0.time != .absent }.max { $0.time < $1.time }
    }
}
