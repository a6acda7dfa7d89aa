import Bytes
import JSON
import Records

/// The object in notes that holds columns under their names.
///
/// Outcome rules take any text in `error` for a failure, and alert rules look for that word anywhere
/// in notes. So a column about errors is written only in rows that have one.
package struct NotesObject {
    /// One column, prepared once.
    package struct Member {
        fileprivate let name: String
        fileprivate let isAboutErrors: Bool
        package let isSuccess: Bool
        fileprivate let isStatus: Bool
        fileprivate let isOutcome: Bool
        fileprivate let statesOutcome: Bool

        package init(_ name: String, isOutcome: Bool = false) {
            (self.name, self.isOutcome) = (name, isOutcome)
            let key: String = ColumnKey(name).text
            isAboutErrors = key.contains("error")
            isStatus = OutcomeDecision.statusNames.contains(key)
            statesOutcome = key == "outcome"
            isSuccess = key == "success" || key == "ok"
        }
    }

    /// The members that version 1 of the outcome's rules knew, as column keys. The lists here decide the
    /// bytes of an event, and never change: a repeated import must be a duplicate.
    private static let outcomeKeys: Set<String> = [
        "outcome", "status", "result", "level", "success", "ok", "error", "errors", "errorcode",
        "lasterror", "exitcode",
    ]
    private static let negatives: Set<String> = [
        "0", "false", "no", "n", "falsch", "nein", "faux", "non", "falso", "onwaar", "nee", "não",
        "falskt", "nej",
    ]
    private static let noErrors: Set<String> = negatives.union([
        "none", "null", "nil", "n/a", "ok", "no error", "no errors", "kein fehler", "[]", "{}", "０",
        "nan", "\\n",
    ])
    /// No text in these lists is longer, also with some spaces around it.
    private static let wordBytes: Int = 32

    private var bytes: [UInt8] = []
    private var names: Set<String> = []
    /// Whether a status says that the run goes on.
    private(set) var isUnfinished: Bool = false
    /// `failed` or `running` if a column of `outcome=` says so; otherwise nil.
    private(set) var outcome: EventOutcome?

    /// The name of a member for the column at `index`.
    static func name(ofColumn name: String, at index: Int) -> String {
        let field: String = ColumnKey.field(of: name)
        guard !field.isEmpty else { return "column_\(index + 1)" }
        guard decidesOutcome(field) else { return field }
        // The rules know `Error_Code`, but not `Error Code`.
        return field.split { !$0.isLetter && !$0.isNumber }.joined(separator: "_")
    }

    package static func decidesOutcome(_ name: String) -> Bool {
        outcomeKeys.contains(ColumnKey(name).text)
    }

    /// Adds the text of a cell, unless it says nothing.
    mutating func add(_ member: Member, text: [UInt8]) {
        guard !text.isEmpty, !(member.isAboutErrors && Self.isNoError(text)) else { return }
        judge(member, text)
        begin(member)
        if member.isStatus, JobStatus.isUnfinished(Self.word(text)) { isUnfinished = true }
        if member.isSuccess, Self.negatives.contains(Self.word(text)) {
            JSONWriter.append(false, to: &bytes)
        } else {
            JSONWriter.append(text.span, in: 0..<text.count, to: &bytes)
        }
    }

    /// Adds a JSON value that is no string.
    mutating func add(_ member: Member, json: [UInt8]) {
        guard !(member.isAboutErrors && Self.isNoError(json)) else { return }
        judge(member, json)
        begin(member)
        bytes += json
    }

    private mutating func judge(_ member: Member, _ text: [UInt8]) {
        guard member.isOutcome, outcome != .failed,
            case let status = String(decoding: text, as: UTF8.self),
            let found = JobStatus.outcome(ofJob: status) ?? JobStatus.outcome(ofHTTP: status),
            found != .ok
        else { return }
        outcome = found
        guard found == .failed else { return }
        // The outcome's rules ignore underscores in a name, and the last such member decides.
        var name: String = "outcome"
        while names.contains(name) { name += "_" }
        begin(name: name)
        JSONWriter.append(found.name, to: &bytes)
    }

    /// nil without members.
    var json: [UInt8]? { bytes.isEmpty ? nil : bytes + [UInt8(ascii: "}")] }

    var byteCount: Int { bytes.count }

    private mutating func begin(_ member: Member) {
        let wouldOverrule: Bool = outcome == .failed && member.statesOutcome
        var name: String = wouldOverrule ? member.name + " (2)" : member.name
        // The gateway refuses an object with a repeated name.
        while names.contains(name) { name += " (2)" }
        begin(name: name)
    }

    private mutating func begin(name: String) {
        bytes.append(bytes.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
        JSONWriter.append(name, to: &bytes)
        names.insert(name)
        bytes.append(UInt8(ascii: ":"))
    }

    private static func isNoError(_ text: [UInt8]) -> Bool {
        if text.allSatisfy({ $0 <= 0x20 || "0.,-".utf8.contains($0) }) { return true }
        let word: String = Self.word(text)
        return noErrors.contains(word) || word.hasPrefix("0") && Double(word) == 0
    }

    private static func word(_ text: [UInt8]) -> String {
        guard text.count <= wordBytes else { return "" }
        return String(decoding: text, as: UTF8.self).lowercased().split { $0.isWhitespace }
            .joined(separator: " ")
    }
}
