import JSON
import Ledger
import Records

/// Follows a monitor's test messages until each has been tried once, by whichever gateway.
///
/// A message counts as delivered only if it has left the queue, and its target has a success that is
/// newer than the request.
package struct MonitorTrial: Sendable {
    /// Longest wait. It is below the 30 s after which the command line gives up.
    private static let waitNanoseconds: UInt64 = 20_000_000_000
    /// Longest wait for another gateway to send what this one cannot.
    private static let otherGatewayNanoseconds: UInt64 = 4_000_000_000

    static let schema: Schema = .object([
        .required("queued", .array(.text())), .optional("results", .array(resultSchema)),
    ])
    private static let resultSchema: Schema = .object([
        .required("target", .text()),
        .required("state", .words(["delivered", "failed", "waiting"])),
        .required("text", .text()),
    ])

    private struct Recipient: Sendable {
        let target: String
        /// The name of its deliveries in the directory.
        let name: String
        let earlier: TargetBook.Delivery?
    }

    private let monitor: UInt64
    private let recipients: [Recipient]
    /// The test messages have higher numbers than this.
    private let lastMail: UInt64

    init(_ row: MonitorRow, _ state: GatewayState) {
        monitor = row.id
        lastMail = state.directory?.mail.owed.last?.id ?? 0
        recipients = row.definition.delivery.targets.map { target in
            let name = ChatTarget(target)?.name ?? TargetOutcome.name(ofMailTo: target)
            return Recipient(
                target: target, name: name, earlier: state.directory?.targets.lastDelivery(to: name)
            )
        }
    }

    /// nil while it is worth waiting longer.
    package func response(afterNanoseconds waited: UInt64, _ state: GatewayState) -> Response? {
        var results: [JSONObject] = []
        for recipient in recipients {
            guard let result = result(for: recipient, waited, state) else { return nil }
            results.append(["target": recipient.target, "state": result.state, "text": result.text])
        }
        return .json(["queued": recipients.map(\.target), "results": results])
    }

    private func result(
        for recipient: Recipient, _ waited: UInt64, _ state: GatewayState
    ) -> (state: String, text: String)? {
        let last = state.directory?.targets.lastDelivery(to: recipient.name)
        if let last, last != recipient.earlier {
            if let error = last.outcome.error { return ("failed", error) }
            if !isQueued(for: recipient.target, state) {
                let receiver = ChatTarget(recipient.target) == nil ? "mail server" : "receiver"
                return ("delivered", "the \(receiver) accepted the test message")
            }
        }
        if waited >= Self.otherGatewayNanoseconds,
            let reason = obstacle(to: recipient.target, state)
        {
            return ("waiting", reason)
        }
        guard waited >= Self.waitNanoseconds else { return nil }
        let earlier = last?.outcome.error.map { "; the attempt before failed: \($0)" } ?? ""
        return (
            "waiting", "no result after \(Self.waitNanoseconds / 1_000_000_000) seconds\(earlier)"
        )
    }

    private func isQueued(for target: String, _ state: GatewayState) -> Bool {
        (state.directory?.mail.owed ?? []).contains { mail in
            guard mail.id > lastMail, mail.order.recipient == target,
                case .incidents(let notice) = mail.order.subject
            else { return false }
            return notice.items.contains { $0.news == .test && $0.incident.key.monitor == monitor }
        }
    }

    /// Why this gateway cannot send there.
    private func obstacle(to target: String, _ state: GatewayState) -> String? {
        guard let chat = ChatTarget(target) else { return state.whyNoMail }
        let site = state.targetSite
        if site.unreadable.contains(chat.name) { return TargetSite.unreadableReason(chat.name) }
        if site.forbidden.contains(chat.name) {
            return
                "its address is private or does not use TLS; to allow it, start Daybook with --sink-allow HOST"
        }
        let exists =
            site.hasFile(chat.name) || site.storedKind(of: chat.name, state.directory) != nil
        return exists ? nil : TargetSite.missingReason(chat.name, kind: chat.kind)
    }
}
