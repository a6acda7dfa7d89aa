import JSON

/// One named value of something that administrators change.
package struct Setting: Equatable, Sendable {
    let name: String
    /// nil for a secret or personal value, which no record may have.
    let json: [UInt8]?
    /// Bytes that are compared to detect a change that `json` does not show.
    private var hidden: [UInt8] = []

    private init(_ name: String, json value: some JSONValue) {
        (self.name, json) = (name, value.jsonBytes)
    }

    /// An empty text, list or secret is no value.
    var isEmpty: Bool { json.map { $0.count == 2 && "\"[".utf8.contains($0[0]) } ?? hidden.isEmpty }

    package init(_ name: String, _ text: String) { self.init(name, json: text) }

    package init(_ name: String, _ flag: Bool) { self.init(name, json: flag) }

    package init(_ name: String, number: some BinaryInteger) {
        self.init(name, json: RawJSON("\(number)"))
    }

    package init(_ name: String, time: Timestamp?) { self.init(name, time.map(RFC3339.text) ?? "") }

    package init(_ name: String, _ texts: [String]) { self.init(name, json: texts) }

    /// `shown` stands for it in records.
    init(_ name: String, hiding value: some Swift.Sequence<UInt8>, as shown: String? = nil) {
        (self.name, hidden) = (name, Array(value))
        json = shown.flatMap { Setting(name, $0).json }
    }
}

/// The settings of one thing before and after a change, for the member `changes` of its record.
package struct SettingChanges: Sendable {
    package let old: [Setting]
    package let new: [Setting]

    package init(from old: [Setting]? = nil, to new: [Setting]? = nil) {
        self.old = (old ?? []).filter { !$0.isEmpty }
        self.new = (new ?? []).filter { !$0.isEmpty }
    }

    package var isEmpty: Bool { old == new }

    /// An object with those that differ. Without `hasValues` it only names them.
    func json(hasValues: Bool) -> [UInt8] {
        var object: JSONObject = [:]
        let dropped = old.map(\.name).filter { name in !new.contains { $0.name == name } }
        for name in new.map(\.name) + dropped {
            let (before, after) = (old.first { $0.name == name }, new.first { $0.name == name })
            guard before != after else { continue }
            guard hasValues, (before ?? after)?.json != nil else {
                object.add(name, JSONObject(["changed": true]))
                continue
            }
            let values = [before?.json, after?.json].map { $0.map { RawJSON($0) } ?? .null }
            object.add(name, JSONObject(["old": values[0], "new": values[1]]))
        }
        return TokenRedaction.redact(object.jsonBytes)
    }
}
