import Bytes

/// An administrative record as the leader completes it.
package struct FiledRecord: Sendable {
    /// The high half of the request of a `look` that records a change. From `LogRules.v5` on, it does not expire.
    package static let lastingRequest: UInt64 = 0x6C61_7374_696E_6721

    /// The stored record of an upgrade that no administrator has ordered.
    package static var automaticUpgrade: [UInt8] {
        guard let record = FiledRecord("cluster/upgrade", subject: "", writtenBy: "upgrade").stored
        else { preconditionFailure("the record of an upgrade is too long") }
        return record
    }

    private let action: String
    private let subject: String
    private let writtenBy: String
    /// A JSON object.
    private var details: [UInt8] = Array("{}".utf8)
    /// The application that its author acted for.
    private var acting: String = ""
    /// The application that it concerns, empty for the cluster; nil leaves it under `acting`.
    package var application: String?
    package var changes: SettingChanges?
    package var origin: RecordOrigin?
    /// The tokens that end as a result of the change.
    package var endedTokens: [TokenID] = []

    package init(_ action: String, subject: String, writtenBy: String) {
        (self.action, self.subject, self.writtenBy) = (action, subject, writtenBy)
    }

    /// nil unless it is a stored record whose details are an object.
    package init?(_ record: [UInt8]) {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count),
            let notes = view.notes, record[notes].first == UInt8(ascii: "{"),
            record[notes].last == UInt8(ascii: "}")
        else { return nil }
        func text(_ range: Range<Int>) -> String { String(decoding: record[range], as: UTF8.self) }
        self.init(
            text(view.uniqueID), subject: text(view.scriptName), writtenBy: text(view.writtenBy))
        (details, acting) = (Array(record[notes]), text(view.application))
    }

    /// The same action unless `other` is given, with nothing but these changes.
    package func part(under application: String, _ changes: SettingChanges, as other: String? = nil)
        -> FiledRecord
    {
        var part = FiledRecord(other ?? action, subject: subject, writtenBy: writtenBy)
        (part.application, part.changes, part.origin) = (application, changes, origin)
        return part
    }

    /// Values that do not fit into a record are left out. nil if it is too long even so.
    package var stored: [UInt8]? {
        guard var record = encoded(hasValues: true) ?? encoded(hasValues: false) else { return nil }
        origin?.put(in: &record)
        if application != nil { RecordFiling.markFiled(&record) }
        return record
    }

    private func encoded(hasValues: Bool) -> [UInt8]? {
        let application = application ?? acting
        var members = [Array(details.dropFirst().dropLast())]
        if let member = RecordFiling.member(naming: application, for: action, lackingIn: details) {
            members.insert(member, at: 0)
        }
        if let changes {
            members.append(Array(#""changes":"#.utf8) + changes.json(hasValues: hasValues))
        }
        if hasValues, !endedTokens.isEmpty {
            let ids = endedTokens.map { "\"\($0)\"" }.joined(separator: ",")
            members.append(Array(#""ended_tokens":[\#(ids)]"#.utf8))
        }
        let joined = members.filter { !$0.isEmpty }.joined(separator: ",".utf8)
        return RecordEncoder.administration(
            action: action, subject: subject, details: Array("{".utf8) + joined + "}".utf8,
            application: application, writtenBy: writtenBy)
    }
}
