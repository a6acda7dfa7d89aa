import Diagnosis
import Records

@testable import Delivery
@testable import Ledger

/// Three gateways that watch findings, the directory, and recipients that remember their messages.
struct FindingBench {
    /// Samples in a minute.
    static let minute: Int = 12

    var directory: Directory = .init()
    /// nil while that gateway is down.
    var watches: [FindingWatch?] = .init(repeating: FindingWatch(), count: 3)
    /// The findings of all gateways.
    var shared: [Finding] = []
    /// The findings of the first gateway alone.
    var local: [Finding] = []
    var hasLeader: Bool = true
    var isLogStuck: Bool = false
    var failing: Set<String> = []
    private(set) var received: [MailOrder] = []
    private(set) var time: Timestamp = .init(microseconds: 1_800_000_000_000_000)

    init(notify: [String]? = ["ntfy:phone"]) {
        apply(.knowOwners)
        apply(.notify(notify))
    }

    static func finding(_ kind: FindingKind, node: Int? = nil, subject: String = "") -> Finding {
        var finding = Finding(
            name: kind.rawValue, node: node.map { "\($0)" }, problem: kind.rawValue,
            meaning: "It matters.", command: "daybook doctor")
        finding.subject = subject
        return finding
    }

    /// Each message as text, such as "+node-silent -disk-full".
    func messages(to recipient: String = "ntfy:phone") -> [String] {
        received.filter { $0.recipient == recipient }.compactMap(\.findings).map { notice in
            notice.items.map { ($0.endedAt == nil ? "+" : "-") + $0.finding.key.kind }.joined(
                separator: " ")
        }
    }

    mutating func apply(_ change: DirectoryChange) {
        let fits = directory.apply(.directory(change), at: time)
        precondition(fits, "\(change)")
    }

    mutating func run(minutes: Int) { for _ in 0..<minutes * Self.minute { step() } }

    mutating func step() {
        let isWritable = hasLeader && !isLogStuck
        for gateway in watches.indices {
            time = time.advanced(byMicroseconds: 5_000_000 / 3)
            let found =
                (hasLeader ? [] : [Self.finding(.noMajority)]) + shared
                + (gateway == 0 ? local : [])
            let sample = FindingSample(found, hasLeader: hasLeader)
            guard let actions = watches[gateway]?.advance(sample, directory, at: time) else {
                continue
            }
            for order in actions.direct {
                let isDelivered = deliver(order)
                watches[gateway]?.finished(order, isDelivered: isDelivered)
            }
            if isWritable { report(actions.reports.map(MailReport.finding)) }
        }
        guard isWritable else { return }
        var outcomes: [MailReport] = []
        for mail in directory.mail.owed {
            outcomes.append(
                deliver(mail.order)
                    ? .delivered(mail.id)
                    : .failed(mail.id, attempt: mail.attempts + 1, reason: "down"))
        }
        report(outcomes)
    }

    mutating func skip(days: Int) { time = time.advanced(byMicroseconds: days * 86_400_000_000) }

    private mutating func report(_ reports: [MailReport]) {
        if !reports.isEmpty { apply(.mail(.reports(reports))) }
    }

    private mutating func deliver(_ order: MailOrder) -> Bool {
        guard !failing.contains(order.recipient) else { return false }
        received.append(order)
        return true
    }
}
