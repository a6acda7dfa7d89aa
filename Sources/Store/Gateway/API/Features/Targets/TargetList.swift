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
        let details = names.map {
            detail($0, usedBy: labels(of: uses[$0] ?? [], within: reach), state)
        }
        return .json([
            // An alert to the heartbeat's URL would pass for a heartbeat.
            "targets": names.filter { $0 != site.heartbeat },
            "mail": state.sendsMail, "from": state.mailSender.isEmpty ? nil : state.mailSender,
            "details": details, "can_change": mayCreate,
            "has_key": site.key != nil,
        ])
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
        return shown.count < uses.count ? shown + ["others beyond your scope"] : shown
    }

    /// A file hides a stored target of its name, as it does for deliveries.
    private static func detail(_ name: String, usedBy uses: [String], _ state: GatewayState)
        -> JSONObject
    {
        let row = state.targetSite.hasFile(name) ? nil : state.directory?.targets.row(named: name)
        let last = lastDelivery(to: name, state)
        return [
            "name": name, "kind": row.map(\.kind.slug).orNull,
            "source": row == nil ? "file" : "stored",
            "readable": !state.targetSite.unreadable.contains(name), "used_by": uses,
            "last_delivery": last.map { LastDeliveryJSON.json(at: $0.time, error: $0.error) },
        ]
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
