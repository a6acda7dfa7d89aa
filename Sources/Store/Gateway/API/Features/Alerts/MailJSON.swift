import Diagnosis
import JSON
import Ledger
import Records

/// Alert rules and the state of mail in responses.
enum MailJSON {
    static let rulesSchema: Schema = .object([
        .required("rules", .text()), .required("from", .text()), .required("welcome", .flag),
        .required("alerts", .array(alertSchema)),
    ])

    private static let alertSchema: Schema = .object([
        .required("alert", .text()), .required("recipients", .array(.text())),
    ])

    static func json(_ rules: MailRules) -> JSONObject {
        let alerts = rules.alerts.map {
            JSONObject(["alert": $0.text, "recipients": $0.recipients])
        }
        return [
            "rules": rules.source, "from": rules.sender, "welcome": rules.welcomes,
            "alerts": alerts,
        ]
    }

    /// Mail of the whole cluster, for `/v1/cluster`. `due`: the oldest that no mute holds.
    static func view(_ book: MailBook, due: OwedMail?, monitors: [MonitorRow]) -> MailView {
        var view = MailView()
        (view.owed, view.oldestOwedAt) = (UInt64(book.owed.count), book.owed.first?.owedAt)
        if due?.id != book.owed.first?.id { view.oldestUnmutedAt = .some(due?.owedAt) }
        view.unreadNotifications = UInt64(book.unreadCount)
        (view.alerts, view.welcomes) = (UInt64(book.rules.alerts.count), book.rules.welcomes)
        let monitorsSendMail: Bool = monitors.contains { (row: MonitorRow) -> Bool in
            row.definition.delivery.targets.contains { ChatTarget($0) == nil }
        }
        view.needsMailServer = book.rules.sendsMail || monitorsSendMail
        return view
    }
}
