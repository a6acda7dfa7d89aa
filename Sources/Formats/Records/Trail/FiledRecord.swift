import Bytes

/// An administrative record as the leader completes it.
package struct FiledRecord: Sendable {
    private let action: String
    private let subject: String
    private let writtenBy: String
    /// A JSON object.
    private var details: [UInt8] = Array("{}".utf8)
    /// Whose readers see it; empty for those who reach all.
    package var application: String = ""
    package var changes: SettingChanges?
    package var origin: RecordOrigin?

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
        (details, application) = (Array(record[notes]), text(view.application))
    }

    /// The same action, with nothing but these changes.
    package func part(under application: String, _ changes: SettingChanges) -> FiledRecord {
        var part = FiledRecord(action, subject: subject, writtenBy: writtenBy)
        (part.application, part.changes, part.origin) = (application, changes, origin)
        return part
    }

    /// Values that do not fit into a record are left out. nil if it is too long even so.
    package var stored: [UInt8]? {
        guard var record = encoded(hasValues: true) ?? encoded(hasValues: false) else { return nil }
        origin?.put(in: &record)
        RecordFiling.markFiled(&record)
        return record
    }

    private func encoded(hasValues: Bool) -> [UInt8]? {
        var members = [Array(details.dropFirst().dropLast())]
        if let member = RecordFiling.member(naming: application, for: action, lackingIn: details) {
            members.insert(member, at: 0)
        }
        if let changes {
            members.append(Array(#""changes":"#.utf8) + changes.json(hasValues: hasValues))
        }
        let joined = members.filter { !$0.isEmpty }.joined(separator: ",".utf8)
        return RecordEncoder.administration(
            action: action, subject: subject, details: Array("{".utf8) + joined + "}".utf8,
            application: application, writtenBy: writtenBy)
    }
}
