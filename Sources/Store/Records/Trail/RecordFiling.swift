import Bytes

/// Which application's readers may see what a cluster administrator's session did in earlier releases.
///
/// Such a session acts everywhere, so the application of its login says nothing about its records. Some
/// releases filed all of them there, so readers judge each record that is not marked as filed.
enum RecordFiling {
    /// Behind the `RecordOrigin`: 1 if the leader has filed the record under the application that it concerns.
    private static let filedOffset: Int = RecordLayout.digestOffset + 24

    private enum Scope: Sendable {
        /// Concerns the application that the session acts for.
        case acting
        /// Concerns the application that is the record's subject.
        case subject
        /// Concerns the application of an event or token, which `details.application` names.
        case target
        case cluster
    }

    private static func scope(ofAction action: String) -> Scope {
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

    static func markFiled(_ record: inout [UInt8]) { record[filedOffset] = 1 }

    /// The member by which the details of tokens, holds and erasures name their application.
    static func member(naming application: String, for action: String, lackingIn details: [UInt8])
        -> [UInt8]?
    {
        let isLacking =
            !application.isEmpty && scope(ofAction: action) == .target
            && !names(application, in: details)
        return isLacking ? member(application) : nil
    }

    /// Whether a cluster administrator's record concerns the application that it is filed under.
    static func concernsItsApplication(_ record: RecordView, in bytes: Span<UInt8>) -> Bool {
        if bytes[record.range.lowerBound + filedOffset] == 1 { return true }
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
