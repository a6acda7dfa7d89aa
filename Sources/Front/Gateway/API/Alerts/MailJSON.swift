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

    static func append(_ rules: MailRules, to output: inout [UInt8]) {
        var object = JSONObjectWriter(to: &output)
        object.member("rules", rules.source, to: &output)
        object.member("from", rules.sender, to: &output)
        object.member("welcome", rules.welcomes, to: &output)
        object.name("alerts", to: &output)
        var array = JSONArrayWriter(to: &output)
        for alert in rules.alerts {
            array.element(to: &output)
            var row = JSONObjectWriter(to: &output)
            row.member("alert", alert.text, to: &output)
            row.member("recipients", alert.recipients, to: &output)
            row.close(to: &output)
        }
        array.close(to: &output)
        object.close(to: &output)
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
