import Bytes
import JSON
import Ledger
import PeerWire
import Records

/// One page of the results of a `QuoteSearch`.
package struct QuotePage: Sendable {
    /// Something that has the text, and keeps it.
    private struct Holder: Sendable {
        let kind: String
        let name: String
        var application: String = ""
        var sequence: Sequence?
        /// Whether it stays only because it quotes too little of a query.
        var isSpared: Bool = false
        var quietTime: UInt64?

        var json: JSONObject {
            [
                "kind": kind, "name": name, "application": application.isEmpty ? nil : application,
                "sequence": sequence?.value,
                "spared": isSpared ? true : nil, "quiet_time": quietTime,
            ]
        }
    }

    /// A subscription, sink or monitor in force whose conditions have the text.
    struct Watcher: Sendable {
        let kind: String
        let name: String
        var application: String = ""
        let createdAt: Timestamp
        /// The id of the monitor's quiet time, if that has the text.
        var quietTime: UInt64?
    }

    private(set) var erasable: [QuotingRecord] = []
    private(set) var notifications: [UInt64] = []
    private var remaining: [Holder] = []
    /// Where the next page begins; nil after the last.
    private(set) var next: Sequence?

    /// Takes the rows that fit into one order.
    mutating func take(
        _ slice: Slice, _ text: QuotedText, live: [Watcher], applications: Set<String>
    ) {
        next = slice.head.next < slice.head.end ? slice.head.next : nil
        var byteCount: Int = 0
        for row in slice.rows.split(separator: 0x0A) {
            guard
                let record = QuotingRecord(Array(row), containing: text, applications: applications)
            else { continue }
            // The record of its creation stays as long as the watcher has the text.
            let isLive: Bool = live.contains {
                $0.name == record.subject && RFC3339.text($0.createdAt) == record.recordedAt
            }
            if isLive { continue }
            guard record.isErasable else {
                remaining.append(
                    Holder(
                        kind: "record", name: record.action, sequence: record.sequence,
                        isSpared: record.isSpared))
                continue
            }
            guard byteCount < RecordErasure.summaryBytes, erasable.count < RecordErasure.limit
            else { return next = record.sequence }
            byteCount += record.summary.utf8.count + record.subject.utf8.count
            erasable.append(record)
        }
    }

    /// Adds what the directory has of the text.
    mutating func take(
        _ directory: Directory, _ text: QuotedText, live: [Watcher], showsUsers: Bool
    ) {
        func has(_ texts: [String]) -> Bool { texts.contains { text.isFound(in: Array($0.utf8)) } }
        remaining += live.map {
            Holder(
                kind: $0.kind, name: $0.name, application: $0.application, quietTime: $0.quietTime)
        }
        if has(Self.texts(of: directory.mail.rules)) {
            remaining.append(Holder(kind: "alert-rules", name: "rules"))
        }
        // Records of release 0.2.0 lack the names of roles.
        for role in directory.roles where has([role.slug, role.name]) {
            remaining.append(Holder(kind: "role", name: role.slug, application: role.application))
        }
        for user in showsUsers ? directory.users : [] {
            let name: String = "\(user.firstName) \(user.lastName)"
            guard has([user.email, name, user.phone, user.companyName]) else { continue }
            remaining.append(Holder(kind: "user", name: user.id.description))
        }
        takeNotifications(of: directory, text)
    }

    private mutating func takeNotifications(of directory: Directory, _ text: QuotedText) {
        let standing: Set<UInt64> = Set(directory.doubts.map(\.notification))
        // Once a setting is fixed, only the notification's sentence has the host.
        let settled: [(id: UInt64, text: String)] = directory.mail.notifications.filter {
            $0.state == .wrongSetting && !standing.contains($0.id)
        }.map { (id: $0.id, text: $0.reason) }
        let named: [(id: UInt64, text: String)] = directory.doubts.map {
            (id: $0.notification, text: $0.doubt.host)
        }
        for found in (settled + named).sorted(by: { $0.id < $1.id })
        where text.isFound(in: Array(found.text.utf8)) {
            if notifications.count < RecordErasure.limit, text.selects([found.text]) {
                notifications.append(found.id)
            } else {
                remaining.append(Holder(kind: "notification", name: "\(found.id)"))
            }
        }
    }

    /// The source of the rules, and what is quoted in it without its escapes.
    private static func texts(of rules: MailRules) -> [String] {
        var texts: [String] = [rules.source, rules.senderName]
        for condition in rules.alerts.flatMap(\.conditions) {
            switch condition {
            case .contains(_, let sought), .equals(_, let sought): texts.append(sought.text)
            case .longerThan, .unstopped: break
            }
        }
        return texts
    }

    static let schema: Schema = .object([
        .required("dry_run", .flag), .required("can_erase", .flag),
        .required("records", .array(recordSchema)), .required("erased", .integer()),
        .required("notifications", .integer()), .required("remaining", .array(holderSchema)),
        .optional("log_index", .integer()), .optional("next", .integer()),
    ])

    private static let recordSchema: Schema = .object([
        .required("sequence", .integer()), .required("action", .text()),
        .required("recorded_at", .time), .optional("written_by", .text()),
        .optional("application", .text()), .optional("subject", .text()),
        .optional("address", .text()),
    ])

    private static let holderSchema: Schema = .object([
        .required(
            "kind",
            .words([
                "record", "subscription", "sink", "alert-rules", "notification", "role", "user",
                "monitor",
            ])),
        .required("name", .text()), .optional("application", .text()),
        .optional("sequence", .integer()), .optional("awaits_upgrade", .flag),
        .optional("spared", .flag), .optional("quiet_time", .integer()),
    ])

    /// `erased`: how many records the leader erased; nil in a dry run.
    func json(erased: UInt64?, logIndex: LogIndex) -> JSONObject {
        [
            "dry_run": erased == nil, "can_erase": true,
            "records": erasable.map { RawJSON($0.summary) }, "erased": erased ?? 0,
            "notifications": notifications.count, "remaining": remaining.map(\.json),
            "log_index": logIndex > .zero ? logIndex.value : nil, "next": next?.value,
        ]
    }
}
