package import Bytes

/// The occasion of a mail.
package enum MailSubject: Equatable, Sendable {
    case welcome(UserID)
    case alert(AlertedEvent)
    /// From `LogRules.v4` on.
    case incidents(IncidentNotice)
    /// From `LogRules.v6` on.
    case findings(FindingNotice)
}

/// An event as a mail tells of it. Texts are cut, so that mail that is owed stays small.
package struct AlertedEvent: Equatable, Sendable {
    /// Bytes of each text.
    package static let textBytes = 255

    /// The rule's text.
    package var rule: String
    package let sequence: Sequence
    package let revision: Revision
    package let application: String
    /// Whole: by it the mail goes when the event is erased.
    package let uniqueID: String
    package let scriptName: String
    package let hostName: String
    package let startTime: String
    /// Empty where there is none.
    package let stopTime: String

    /// The event in `record` (in `bytes`).
    package init(
        _ record: RecordView, in bytes: Span<UInt8>, sequence: Sequence, rule: AlertRule
    ) {
        func text(_ range: Range<Int>) -> String {
            String(decoding: bytes.copy(range), as: UTF8.self).cut(toBytes: Self.textBytes)
        }
        self.rule = rule.text.cut(toBytes: Self.textBytes)
        self.sequence = sequence
        revision = record.revision
        application = text(record.application)
        uniqueID = text(record.uniqueID)
        scriptName = text(record.scriptName)
        hostName = text(record.hostName)
        startTime = text(record.startTime)
        stopTime = record.stopTime.map(text) ?? ""
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        rule = try cursor.text(bytes)
        sequence = Sequence(try cursor.integer(bytes))
        revision = Revision(try cursor.integer(bytes))
        application = try cursor.text(bytes)
        uniqueID = try cursor.text(bytes)
        scriptName = try cursor.text(bytes)
        hostName = try cursor.text(bytes)
        startTime = try cursor.text(bytes)
        stopTime = try cursor.text(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: rule)
        bytes.append(littleEndian: sequence.value)
        bytes.append(littleEndian: revision.value)
        for text in [application, uniqueID, scriptName, hostName, startTime, stopTime] {
            bytes.append(counted: text)
        }
    }
}

/// A mail that is to be owed.
package struct MailOrder: Equatable, Sendable {
    package let recipient: String
    package let subject: MailSubject
    /// The destination of an alert that goes to a webhook instead of a mailbox.
    package let target: ChatTarget?

    package init(recipient: String, subject: MailSubject) {
        self.recipient = recipient
        self.subject = subject
        if case .welcome = subject { target = nil } else { target = ChatTarget(recipient) }
    }

    /// Whether it has news of incidents, unlike a monitor's test or warning.
    package var isOfIncidents: Bool {
        guard case .incidents(let notice) = subject else { return false }
        return !notice.items[0].news.isOfMonitor
    }

    /// Whether it ends an incident at PagerDuty.
    package var resolves: Bool {
        if let findings { return target?.kind == .pagerduty && findings.items[0].endedAt != nil }
        guard case .incidents(let notice) = subject else { return false }
        return target?.kind == .pagerduty && notice.items[0].news == .closed
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let recipient: String = try cursor.text(bytes)
        let subject: MailSubject
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: subject = .welcome(UserID(try cursor.integer(bytes)))
        case 2: subject = .alert(try AlertedEvent(&cursor, bytes))
        case 150: subject = .findings(try FindingNotice(&cursor, bytes))
        case 3: subject = .incidents(try IncidentNotice(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
        self.init(recipient: recipient, subject: subject)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: recipient)
        switch subject {
        case .welcome(let user):
            bytes.append(1)
            bytes.append(littleEndian: user.value)
        case .alert(let event):
            bytes.append(2)
            event.append(to: &bytes)
        case .findings(let notice):
            bytes.append(150)
            notice.append(to: &bytes)
        case .incidents(let notice):
            bytes.append(3)
            notice.append(to: &bytes)
        }
    }
}

/// A gateway's report on mail delivery, or its request for an alert. Duplicate or late reports are
/// harmless.
package enum MailReport: Equatable, Sendable {
    /// Bytes of a reason.
    package static let reasonBytes = 200
    /// Reports in one frame or entry. More wait for the next.
    package static let limit = 256

    /// The gateway of this name wants to be the one that delivers, or to stay it.
    case claim(Identifier)
    /// Mail of this number was taken by Mandrill.
    case delivered(UInt64)
    /// The attempt of this number, from 1, came to nothing.
    case failed(UInt64, attempt: UInt32, reason: String)
    /// Nobody has tried yet, and whoever waited for it has to be told so.
    case overdue(UInt64)
    /// The gateway of this name is about to end, and leaves delivering to others.
    case release(Identifier)
    /// Events speak against a setting of their application. From `LogRules.v3` on.
    case doubt(SettingWarning)
    /// Mandrill got the attempt of this number and did not say what became of it: the mail may be under way.
    /// This and what follows is known from `LogRules.v3` on, too.
    case unanswered(UInt64, attempt: UInt32, reason: String)
    /// Mandrill will never take mail of this number.
    case refused(UInt64, attempt: UInt32, reason: String)
    /// An attempt takes longer than whoever waits for it can wait.
    case slow(UInt64)
    case sink(SinkReport)
    /// From `LogRules.v6` on.
    case finding(FindingReport)
    /// A compaction is about to remove revisions among these sequences. Only the leader reports it,
    /// from `LogRules.v4` to `LogRules.v8`.
    case compactionPassed(Range<Sequence>)
    /// A compaction has removed revisions that these readers select. No entry has it: it follows from COMPACT_DONE.
    case revisionsLost([AffectedReader])
    /// The witness has signed a checkpoint of this size, which the log does not continue. From
    /// `LogRules.v4` on.
    case witnessConflict(witness: String, size: UInt64)
    /// From this entry on alerts have a quota for each script, survive edits of their rule, and
    /// ignore a start that follows its stop. The leader proposes it by itself, from `LogRules.v4` on.
    case upgradeAlerts
    /// Implies `upgradeAlerts`. From this entry on a run counts once towards the limit of watched
    /// runs, however many rules watch it. The leader proposes it by itself, from `LogRules.v4` on.
    case countRuns
    /// Implies `countRuns`. From this entry on each application has a reserve of watches. The leader
    /// proposes it by itself, from `LogRules.v5` on.
    case reserveWatches
    /// From this entry on messages about incidents wait until they are delivered, and follow the
    /// incidents' state. The leader proposes it by itself, from `LogRules.v6` on.
    case keepNotices
    /// The chat target of this name has taken a test message. Only after `keepNotices`.
    case targetTested(String)
    /// The chat target of this name wants no request before this time. From `LogRules.v4` on.
    case targetBusy(String, until: Timestamp)
    /// From `LogRules.v4` on.
    case monitors(MonitorReport)
    /// From `LogRules.v5` on.
    case target(TargetOutcome)
    /// From `LogRules.v9` on.
    case refusals(RefusalReport)

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1:
            self = .claim(
                Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound))
        case 2: self = .delivered(try cursor.integer(bytes))
        case let kind where kind == 3 || kind == 7 || kind == 8:
            let mail: UInt64 = try cursor.integer(bytes)
            let attempt: UInt32 = try cursor.integer(bytes)
            let reason = try cursor.text(bytes)
            guard attempt > 0, reason.utf8.count <= Self.reasonBytes else {
                throw ByteDefect(offset: place)
            }
            self =
                switch kind {
                case 3: .failed(mail, attempt: attempt, reason: reason)
                case 7: .unanswered(mail, attempt: attempt, reason: reason)
                default: .refused(mail, attempt: attempt, reason: reason)
                }
        case 4: self = .overdue(try cursor.integer(bytes))
        case 5:
            self = .release(
                Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound))
        case 6: self = .doubt(try SettingWarning(&cursor, bytes))
        case 9: self = .slow(try cursor.integer(bytes))
        case 10: self = .sink(try SinkReport(&cursor, bytes))
        case 150: self = .finding(try FindingReport(&cursor, bytes))
        case 153: self = .refusals(try RefusalReport(&cursor, bytes))
        case 40: self = .compactionPassed(try cursor.sequences(bytes))
        case 41: self = .revisionsLost(try AffectedReader.list(&cursor, bytes))
        case 30: self = .upgradeAlerts
        case 32: self = .countRuns
        case 130: self = .keepNotices
        case 131: self = .targetTested(try cursor.targetName(bytes))
        case 70: self = .reserveWatches
        case 90: self = .target(try TargetOutcome(&cursor, bytes))
        case 60: self = .monitors(try MonitorReport(&cursor, bytes))
        case 31:
            let name: String = try cursor.text(bytes)
            guard ChatTarget.isName(name) else { throw ByteDefect(offset: place) }
            self = .targetBusy(name, until: Timestamp(microseconds: try cursor.integer(bytes)))
        case 20:
            let witness: String = try cursor.text(bytes)
            guard witness.utf8.count <= Self.reasonBytes else { throw ByteDefect(offset: place) }
            self = .witnessConflict(witness: witness, size: try cursor.integer(bytes))
        default: throw ByteDefect(offset: place)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .claim(let gateway):
            bytes.append(1)
            gateway.append(to: &bytes)
        case .delivered(let mail):
            bytes.append(2)
            bytes.append(littleEndian: mail)
        case .failed(let mail, let attempt, let reason):
            Self.append(3, mail, attempt, reason, to: &bytes)
        case .unanswered(let mail, let attempt, let reason):
            Self.append(7, mail, attempt, reason, to: &bytes)
        case .refused(let mail, let attempt, let reason):
            Self.append(8, mail, attempt, reason, to: &bytes)
        case .slow(let mail):
            bytes.append(9)
            bytes.append(littleEndian: mail)
        case .overdue(let mail):
            bytes.append(4)
            bytes.append(littleEndian: mail)
        case .release(let gateway):
            bytes.append(5)
            gateway.append(to: &bytes)
        case .doubt(let doubt):
            bytes.append(6)
            doubt.append(to: &bytes)
        case .compactionPassed(let sequences):
            bytes.append(40)
            bytes.append(sequences: sequences)
        case .revisionsLost(let readers):
            bytes.append(41)
            AffectedReader.append(readers, to: &bytes)
        case .finding(let report):
            bytes.append(150)
            report.append(to: &bytes)
        case .refusals(let report):
            bytes.append(153)
            report.append(to: &bytes)
        case .sink(let report):
            bytes.append(10)
            report.append(to: &bytes)
        case .upgradeAlerts: bytes.append(30)
        case .countRuns: bytes.append(32)
        case .keepNotices: bytes.append(130)
        case .targetTested(let name):
            bytes.append(131)
            bytes.append(counted: name)
        case .reserveWatches: bytes.append(70)
        case .target(let outcome):
            bytes.append(90)
            outcome.append(to: &bytes)
        case .monitors(let report):
            bytes.append(60)
            report.append(to: &bytes)
        case .targetBusy(let name, let until):
            bytes.append(31)
            bytes.append(counted: name)
            bytes.append(littleEndian: until.microseconds)
        case .witnessConflict(let witness, let size):
            bytes.append(20)
            bytes.append(counted: witness)
            bytes.append(littleEndian: size)
        }
    }

    private static func append(
        _ kind: UInt8, _ mail: UInt64, _ attempt: UInt32, _ reason: String,
        to bytes: inout [UInt8]
    ) {
        bytes.append(kind)
        bytes.append(littleEndian: mail)
        bytes.append(littleEndian: attempt)
        bytes.append(counted: reason)
    }
}

/// A change of what mail is owed. The first four stand in the log; the others follow from its
/// entries, and are on the way to gateways alone.
package enum MailChange: Equatable, Sendable {
    /// The rules from now on, as text.
    case rules(String)
    /// A notification was read.
    case read(UInt64)
    /// Bookkeeping. None at all: time has passed.
    case reports([MailReport])
    /// A node's files were altered; see `IntegrityReport`. From `LogRules.v4` on.
    case integrity(isRepaired: Bool, sequence: Sequence, reason: String)
    case owe([MailOrder])
    /// The event of this unique_id was erased. Applies to every Unicode spelling of the id, as
    /// rules before `LogRules.v4` demand.
    case erase(uniqueID: String)
    /// The event with exactly these bytes as its unique_id was erased.
    case eraseExactly(uniqueID: String)
    /// These notifications of wrong settings name a host whose name was erased.
    case eraseHosts(notifications: [UInt64])
    /// So much mail came of one rule that no more is owed of it before this time.
    case heldBack(rule: String, until: Timestamp)
    /// The same after `MailReport.upgradeAlerts`, with the first event that was held back.
    case throttled(rule: String, sequence: Sequence, reason: String)
    /// The rule was edited or removed, and so many events that it waited for are not watched any more.
    case watchesDropped(rule: String, count: UInt32)
    /// The rule does not watch this event because of the limit that `reason` names. Only after
    /// `MailReport.countRuns`.
    case notWatched(rule: String, sequence: Sequence, reason: String)

    /// Whether nobody may ask for it: the log's entries bring it about.
    package var isDerived: Bool {
        switch self {
        case .owe, .erase, .eraseExactly, .eraseHosts, .heldBack, .throttled, .watchesDropped: true
        case .notWatched: true
        case .rules, .read, .reports, .integrity: false
        }
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: self = .rules(try cursor.text(bytes))
        case 2: self = .read(try cursor.integer(bytes))
        case 3: self = .reports(try MailReports.read(&cursor, bytes))
        case 4:
            var orders: [MailOrder] = []
            for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
                orders.append(try MailOrder(&cursor, bytes))
            }
            self = .owe(orders)
        case 5: self = .erase(uniqueID: try cursor.text(bytes))
        case 6:
            let rule = try cursor.text(bytes)
            self = .heldBack(
                rule: rule, until: Timestamp(microseconds: try cursor.integer(bytes)))
        case 7: self = .eraseExactly(uniqueID: try cursor.text(bytes))
        case 8: self = .eraseHosts(notifications: try RecordErasure.numbers(&cursor, bytes))
        case 30:
            let rule: String = try cursor.text(bytes)
            let sequence = Sequence(try cursor.integer(bytes))
            self = .throttled(rule: rule, sequence: sequence, reason: try cursor.text(bytes))
        case 31:
            let rule: String = try cursor.text(bytes)
            self = .watchesDropped(rule: rule, count: try cursor.integer(bytes))
        case 32:
            let rule: String = try cursor.text(bytes)
            let sequence = Sequence(try cursor.integer(bytes))
            self = .notWatched(rule: rule, sequence: sequence, reason: try cursor.text(bytes))
        case 20:
            let isRepaired: Bool = try cursor.integer(bytes, as: UInt8.self) != 0
            let sequence = Sequence(try cursor.integer(bytes))
            self = .integrity(
                isRepaired: isRepaired, sequence: sequence, reason: try cursor.text(bytes))
        default: throw ByteDefect(offset: place)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .rules(let text):
            bytes.append(1)
            bytes.append(counted: text)
        case .read(let notification):
            bytes.append(2)
            bytes.append(littleEndian: notification)
        case .reports(let reports):
            bytes.append(3)
            MailReports.append(reports, to: &bytes)
        case .owe(let orders):
            bytes.append(4)
            bytes.append(littleEndian: UInt32(orders.count))
            for order in orders { order.append(to: &bytes) }
        case .erase(let uniqueID):
            bytes.append(5)
            bytes.append(counted: uniqueID)
        case .heldBack(let rule, let until):
            bytes.append(6)
            bytes.append(counted: rule)
            bytes.append(littleEndian: until.microseconds)
        case .throttled(let rule, let sequence, let reason):
            bytes.append(30)
            bytes.append(counted: rule)
            bytes.append(littleEndian: sequence.value)
            bytes.append(counted: reason)
        case .watchesDropped(let rule, let count):
            bytes.append(31)
            bytes.append(counted: rule)
            bytes.append(littleEndian: count)
        case .notWatched(let rule, let sequence, let reason):
            bytes.append(32)
            bytes.append(counted: rule)
            bytes.append(littleEndian: sequence.value)
            bytes.append(counted: reason)
        case .eraseExactly(let uniqueID):
            bytes.append(7)
            bytes.append(counted: uniqueID)
        case .eraseHosts(let notifications):
            bytes.append(8)
            RecordErasure.append(notifications, to: &bytes)
        case .integrity(let isRepaired, let sequence, let reason):
            bytes.append(20)
            bytes.append(isRepaired ? 1 : 0)
            bytes.append(littleEndian: sequence.value)
            bytes.append(counted: reason)
        }
    }
}

/// Reports behind their number as 32 bits.
package enum MailReports {
    package static func read(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [MailReport] {
        let count = try cursor.integer(bytes, as: UInt32.self)
        guard count <= MailReport.limit else { throw ByteDefect(offset: cursor.offset - 4) }
        var reports: [MailReport] = []
        for _ in 0..<count { reports.append(try MailReport(&cursor, bytes)) }
        return reports
    }

    package static func append(_ reports: [MailReport], to bytes: inout [UInt8]) {
        precondition(reports.count <= MailReport.limit, "\(reports.count) reports at once")
        bytes.append(littleEndian: UInt32(reports.count))
        for report in reports { report.append(to: &bytes) }
    }
}
