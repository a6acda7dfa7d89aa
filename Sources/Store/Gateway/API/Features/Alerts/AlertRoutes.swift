import Bytes
import Delivery
import JSON
import Ledger
import Records

/// Notifications and alert rules.
enum AlertRoutes {
    static let all: [Route] = [indexNotifications, readNotification, readRules, updateRules]

    static let indexNotifications: Route = DirectoryIndex<Notification>(
        attributes: [
            .init("id") { "\($0.id)" },
            .init("state") { $0.state.slug },
            .init("recipient") { $0.recipient },
            .init("alert") { $0.rule },
            .init("reason") { $0.shownReason },
            .init("created_at") { RFC3339.text($0.createdAt) },
            .init("updated_at") { RFC3339.text($0.updatedAt) },
            .init("read") { "\($0.readAt != nil)" },
        ],
        rows: { reader, state in ShownNotifications.all(for: reader, to: "index", state) },
        json: { notification, _ in NotificationJSON.json(notification) }
    ).route("notifications", summary: "List notifications", row: NotificationJSON.schema)

    static let readNotification: Route = .init(
        compatible: "notifications", "read", summary: "Get a notification and mark it as read",
        parameters: [.required(.id, .id)], data: NotificationJSON.schema
    ) { request, bytes, state, _ throws(Refusal) in
        let id: String? = request.parameters.text(.id)
        let shown = ShownNotifications.all(for: request.credential.authority, to: "read", state)
        let found: Notification? = id.flatMap { UInt64($0) }.flatMap { number in
            shown.first { $0.id == number }
        }
        if id != nil, found == nil {
            request.parameters.fault(.id, .unknownID, "no such notification")
        }
        request.parameters.readViews()
        try request.parameters.validate()
        guard let notification = found else {
            preconditionFailure("a missing or unknown id passed validation")
        }
        guard notification.readAt == nil else {
            return DirectoryPlan.found(NotificationJSON.json(notification), request, state)
        }
        return .command(
            DirectoryPlan.command(
                .directory(.mail(.read(notification.id))), subject: "\(notification.id)",
                reveal: .notification(notification.id), &request, bytes, state))
    }

    static let readRules: Route = .init(
        compatible: "alerts", "read", summary: "Get the alert rules", parameters: [],
        data: MailJSON.rulesSchema
    ) { request, _, state, _ throws(Refusal) in
        request.parameters.readViews()
        try request.parameters.validate()
        let rules: MailRules = state.directory?.mail.rules ?? MailRules.none
        return DirectoryPlan.found(MailJSON.json(rules), request, state)
    }

    static let updateRules: Route = .init(
        compatible: "alerts", "update", summary: "Replace the alert rules",
        parameters: [.required(.rules, .text(16_384))], data: MailJSON.rulesSchema
    ) { request, bytes, state, _ throws(Refusal) in
        let rules: MailRules = parseRules(&request.parameters, state)
        request.parameters.readViews()
        try request.parameters.validate()
        let details: JSONObject = [
            "alerts": "\(rules.alerts.count)", "welcome": rules.welcomes ? "on" : "off",
        ]
        return .command(
            DirectoryPlan.command(
                .directory(.mail(.rules(rules.source))), subject: "rules", details: details,
                reveal: .rules, &request, bytes, state))
    }

    private static func parseRules(
        _ parameters: inout ParameterReader, _ state: GatewayState
    ) -> MailRules {
        var rules: MailRules = .none
        if let source = parameters.text(.rules) {
            do throws(MailRulesDefect) {
                rules = try MailRules(asSaved: source)
            } catch {
                parameters.fault(.rules, .unrecognized, "\(error)")
            }
        }
        // An update may repeat an address that an earlier release stored.
        let stored: [String] = MailAddress.invalid(
            in: state.directory?.mail.rules ?? MailRules.none)
        for address in MailAddress.invalid(in: rules)
        where !stored.contains(where: { $0.hasSameBytes(as: address) }) {
            parameters.fault(.rules, .notAllowed, "\(address): \(MailAddress.requirement)")
            break
        }
        let recipients = rules.alerts.flatMap(\.recipients)
        let old = state.directory?.mail.rules.alerts.flatMap(\.recipients) ?? []
        if let detail = state.targetSite.misspelling(
            among: recipients, stored: old, state.directory)
        {
            parameters.fault(.rules, .notAllowed, detail)
        }
        return rules
    }
}
