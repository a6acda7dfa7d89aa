import JSON
import Ledger
import Records

/// The validated parameters of `POST /v1/retention`.
struct RetentionSettingRequest {
    static let parameters: [RouteParameter] = [
        .required(.policy, .slug), .required(.everySeconds, .integer), .optional(.periods, .texts),
        .optional(.confirm, .flag), .optional(.from, .integer),
    ]

    let setting: RetentionSetting
    let isConfirmed: Bool
    /// Where the page of a preview begins.
    let from: UInt64

    init(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) {
        var cluster: CompactionOrder?
        if let policy = parameters.text(.policy) {
            cluster = CompactionRequest.order(policy, &parameters)
        }
        let seconds: Int64? = Self.interval(&parameters, bytes)
        let texts: [String] =
            parameters.texts(.periods, bytes, limit: CompactionOrder.applicationLimit) ?? []
        var periods: [ApplicationPeriod] = []
        if let cluster { periods = Self.periods(texts, within: cluster, &parameters, state) }
        isConfirmed = parameters.flag(.confirm) ?? false
        if let cluster {
            CompactionRequest.requireRules(
                for: cluster, isPreview: !isConfirmed, &parameters, state)
        }
        from = CompactionRequest.from(&parameters, bytes)
        guard let cluster, let seconds, parameters.faults.isEmpty else {
            throw Refusal.judging(parameters.faults)
        }
        setting = RetentionSetting(
            order: CompactionOrder(
                policy: cluster.policy, keptMicroseconds: cluster.keptMicroseconds,
                sealsFirst: true, applications: periods),
            intervalMicroseconds: UInt64(seconds) * 1_000_000)
    }

    /// The details of the administrative event.
    var details: JSONObject {
        [
            "policy": setting.order.policyText,
            "every_seconds": setting.intervalMicroseconds / 1_000_000,
            "periods": setting.order.applications.map(\.text),
        ]
    }

    private static func interval(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>
    ) -> Int64? {
        let faultCount: Int = parameters.faults.count
        let seconds: Int64? = parameters.number(
            .everySeconds, in: RetentionSetting.intervalSeconds, bytes)
        if seconds == nil, parameters.faults.count == faultCount {
            parameters.fault(.everySeconds, .missing, "it is required")
        }
        return seconds
    }

    /// Sorted by application; empty after an error.
    private static func periods(
        _ texts: [String], within cluster: CompactionOrder, _ parameters: inout ParameterReader,
        _ state: GatewayState
    ) -> [ApplicationPeriod] {
        func refuse(_ kind: ParameterFault.Kind, _ detail: String) -> [ApplicationPeriod] {
            parameters.fault(.periods, kind, detail)
            return []
        }
        guard texts.isEmpty || cluster.policy == .expire else {
            return refuse(
                .notAllowed,
                "only with the policy expire:DAYS; expire:36500 keeps the other applications' events"
            )
        }
        var periods: [ApplicationPeriod] = []
        for text in texts {
            let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
            guard parts.count == 2, Permission.isWord(parts[0]), let days = UInt64(parts[1]),
                days > 0
            else { return refuse(.unrecognized, "APPLICATION:DAYS, with at least one day") }
            guard let row = state.directory?.application(String(parts[0])) else {
                return refuse(.unrecognized, "no such application: \(parts[0])")
            }
            guard days <= cluster.keptMicroseconds / CompactionOrder.dayMicroseconds else {
                return refuse(
                    .notAllowed, "\(text) is longer than the cluster's \(cluster.policyText)")
            }
            guard !periods.contains(where: { $0.slug == row.slug }) else {
                return refuse(.notAllowed, "\(row.slug) has two periods")
            }
            periods.append(
                ApplicationPeriod(
                    slug: row.slug, number: row.number,
                    microseconds: days * CompactionOrder.dayMicroseconds))
        }
        return periods.sorted { $0.slug.utf8.lexicographicallyPrecedes($1.slug.utf8) }
    }
}

extension ApplicationPeriod {
    /// The period in the syntax of the parameter `periods`.
    var text: String { "\(slug):\(microseconds / CompactionOrder.dayMicroseconds)" }
}
