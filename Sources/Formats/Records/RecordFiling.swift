import Bytes

/// Which application's readers may see what a cluster administrator's session did.
///
/// Such a session acts everywhere, so the application of its login says nothing about its records.
/// The leader files new records by these rules. Earlier releases filed all of them under the login's
/// application, so readers apply the rules again.
package enum RecordFiling {
    package enum Scope: Sendable {
        /// Concerns the application that the session acts for.
        case acting
        /// Concerns the application that is the record's subject.
        case subject
        /// Concerns the application of an event or token, which `details.application` names.
        case target
        case cluster
    }

    package static func scope(ofAction action: String) -> Scope {
        if action.hasPrefix("roles/") || action.hasPrefix("subscriptions/") { return .acting }
        return switch action {
        case "sessions/create": .acting
        case "applications/update": .subject
        case "audit_events_fmp/erase", "holds/create", "holds/delete", "tokens/create",
            "tokens/revoke":
            .target
        default: .cluster
        }
    }

    /// The stored administrative `record`, filed correctly. `target` is the application of the event
    /// or token that it is about; empty if there is none, or it is unknown.
    package static func refile(_ record: [UInt8], target: String) -> [UInt8] {
        let bytes = record.span
        guard let view = try? RecordView(decoding: bytes, at: 0, end: record.count) else {
            return record
        }
        func text(_ range: Range<Int>) -> String { String(decoding: record[range], as: UTF8.self) }
        var details = view.notes.map { Array(record[$0]) } ?? []
        let application: String
        switch scope(ofAction: text(view.uniqueID)) {
        case .acting: return record
        case .subject: application = text(view.scriptName)
        case .cluster: application = ""
        case .target:
            application = target
            if !target.isEmpty, details.count >= 2, !names(target, in: details) {
                details.insert(
                    contentsOf: member(target) + (details.count > 2 ? [0x2C] : []), at: 1)
            }
        }
        return RecordEncoder.administration(
            action: text(view.uniqueID), subject: text(view.scriptName), details: details,
            application: application, writtenBy: text(view.writtenBy)) ?? record
    }

    /// Whether a cluster administrator's record concerns the application that it is filed under.
    static func concernsItsApplication(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        let application = String(decoding: bytes.copy(record.application), as: UTF8.self)
        switch scope(ofAction: String(decoding: bytes.copy(record.uniqueID), as: UTF8.self)) {
        case .acting: return true
        case .subject: return bytes.copy(record.scriptName).elementsEqual(application.utf8)
        case .target: return names(application, in: record.notes.map { bytes.copy($0) } ?? [])
        case .cluster: return false
        }
    }

    /// Quotes in users' text are escaped, so a reason cannot imitate the member.
    private static func names(_ application: String, in details: [UInt8]) -> Bool {
        let wanted = member(application)
        return details.indices.contains { details[$0...].starts(with: wanted) }
    }

    private static func member(_ application: String) -> [UInt8] {
        Array("\"application\":\"\(application)\"".utf8)
    }
}
