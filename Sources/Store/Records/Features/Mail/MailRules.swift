import Bytes

// Invariant: the text of the rules is what the log holds, so its grammar is a format: what it takes
// keeps its meaning, and later versions only add to it (docs/guides/alerts.md).

/// What of an event a rule looks at.
package enum AlertField: String, CaseIterable, Sendable {
    case uniqueID = "unique_id"
    case scriptName = "script_name"
    case hostName = "host_name"
    case fileName = "file_name"
    case updatedIn = "updated_in"
    case application
    /// JSON, without its escapes.
    case notes
}

package enum AlertCondition: Equatable, Sendable {
    case contains(AlertField, AlertText)
    case equals(AlertField, AlertText)
    /// stop_time is more than so many microseconds after start_time.
    case longerThan(Int)
    /// So many microseconds after it was recorded, no newer revision has a stop_time.
    case unstopped(after: Int)
}

/// Whom to write to about which events.
package struct AlertRule: Equatable, Sendable {
    /// As it was written, behind `alert =`.
    package let text: String
    /// All must hold.
    package let conditions: [AlertCondition]
    package let recipients: [String]

    /// Microseconds after which it looks for a stop_time; nil: it judges at once.
    package var delay: Int? {
        for case .unstopped(let delay) in conditions { return delay }
        return nil
    }
}

/// What mail the cluster owes: the same for all gateways, for it is in the log.
package struct MailRules: Equatable, Sendable {
    /// Bytes of the text of the alert rules. More is refused.
    package static let sourceBytes = 16 * 1_024
    /// Alerts in the alert rules. More are refused.
    package static let alertLimit = 64
    /// Conditions of an alert rule. More are refused.
    package static let conditionLimit = 8
    /// Recipients of an alert rule. More are refused.
    package static let recipientLimit = 16
    /// Bytes of a text in an alert rule. A longer one is refused.
    package static let patternBytes = 255

    /// No mail is owed.
    package static let none = MailRules()

    /// As it was given.
    package internal(set) var source = ""
    package internal(set) var sender = ""
    package internal(set) var senderName = ""
    /// Whether a registered client is welcomed.
    package internal(set) var welcomes = false
    package internal(set) var alerts: [AlertRule] = []

    init() {}
}

/// What is wrong with the text of rules, and where: lines and characters count from 1.
package struct MailRulesDefect: Error, Equatable, Sendable, CustomStringConvertible {
    package let line: Int
    package let column: Int
    package let reason: String

    package var description: String { "line \(line), column \(column): \(reason)" }
}

extension AlertRule {
    /// Whether `record` (in `bytes`) is an event that the rule is about, by the rules of its log. Of a
    /// rule that waits for a stop_time: whether the event must be waited for.
    package func matches(
        _ record: RecordView, in bytes: Span<UInt8>, by rules: LogRules
    ) -> Bool {
        guard record.resource == .auditEvent else { return false }
        return conditions.allSatisfy { condition in
            switch condition {
            case .longerThan(let duration):
                record.stopTime != nil
                    && record.stoppedAt > record.startedAt.advanced(byMicroseconds: duration)
            case .unstopped: record.stopTime == nil
            case .contains(let field, let text):
                record.range(of: field).map {
                    text.isContained(in: field, $0, bytes, by: rules)
                } ?? false
            case .equals(let field, let text):
                record.range(of: field).map { text.equals($0, bytes, by: rules) } ?? false
            }
        }
    }
}

extension AlertRule {
    /// Whether the texts of an event that `other` matched are certain to match this rule. Fields that
    /// `event` lacks count only if `other` had the same condition.
    package func isKnown(toMatch event: AlertedEvent, matchedBy other: AlertRule) -> Bool {
        conditions.allSatisfy { condition in
            switch condition {
            case .unstopped: return true
            case _ where other.conditions.contains(condition): return true
            case .longerThan: return false
            case .contains(let field, let text):
                guard let bytes = event.bytes(of: field) else { return false }
                return text.isContained(in: field, 0..<bytes.count, bytes.span, by: .v4)
            case .equals(let field, let text):
                guard let bytes = event.bytes(of: field) else { return false }
                return text.equals(0..<bytes.count, bytes.span, by: .v4)
            }
        }
    }
}

extension AlertedEvent {
    /// nil if the field was not kept, or may have been cut.
    fileprivate func bytes(of field: AlertField) -> [UInt8]? {
        switch field {
        case .uniqueID: Array(uniqueID.utf8)
        case .hostName: Array(hostName.utf8)
        case .application: Array(application.utf8)
        case .scriptName: scriptName.utf8.count + 4 <= Self.textBytes ? Array(scriptName.utf8) : nil
        case .fileName, .updatedIn, .notes: nil
        }
    }
}

extension RecordView {
    fileprivate func range(of field: AlertField) -> Range<Int>? {
        switch field {
        case .uniqueID: uniqueID
        case .scriptName: scriptName
        case .hostName: hostName
        case .fileName: fileName
        case .updatedIn: updatedIn
        case .application: application
        case .notes: notes
        }
    }
}
