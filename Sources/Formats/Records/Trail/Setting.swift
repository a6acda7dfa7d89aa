import JSON

/// One named value of something that administrators change.
package struct Setting: Equatable, Sendable {
    let name: String
    /// nil for a secret or personal value, which no record may have.
    let json: [UInt8]?
    /// Bytes that are compared to detect a change that `json` does not show.
    private var hidden: [UInt8] = []

    private init(_ name: String, write: (inout [UInt8]) -> Void) {
        var json: [UInt8] = []
        write(&json)
        (self.name, self.json) = (name, json)
    }

    /// An empty text, list or secret is no value.
    var isEmpty: Bool { json.map { $0.count == 2 && "\"[".utf8.contains($0[0]) } ?? hidden.isEmpty }

    package init(_ name: String, _ text: String) {
        self.init(name) { JSONWriter.append(text, to: &$0) }
    }

    package init(_ name: String, _ flag: Bool) {
        self.init(name) { JSONWriter.append(flag, to: &$0) }
    }

    package init(_ name: String, number: some BinaryInteger) {
        self.init(name) { $0 += "\(number)".utf8 }
    }

    package init(_ name: String, time: Timestamp?) { self.init(name, time.map(RFC3339.text) ?? "") }

    package init(_ name: String, _ texts: [String]) {
        self.init(name) { json in
            var array = JSONArrayWriter(to: &json)
            for text in texts {
                array.element(to: &json)
                JSONWriter.append(text, to: &json)
            }
            array.close(to: &json)
        }
    }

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
        var json: [UInt8] = []
        var object = JSONObjectWriter(to: &json)
        let dropped = old.map(\.name).filter { name in !new.contains { $0.name == name } }
        for name in new.map(\.name) + dropped {
            let (before, after) = (old.first { $0.name == name }, new.first { $0.name == name })
            guard before != after else { continue }
            object.name(name, to: &json)
            guard hasValues, (before ?? after)?.json != nil else {
                json += #"{"changed":true}"#.utf8
                continue
            }
            let null = Array("null".utf8)
            json += Array(#"{"old":"#.utf8) + (before?.json ?? null)
            json += Array(#","new":"#.utf8) + (after?.json ?? null) + "}".utf8
        }
        object.close(to: &json)
        return TokenRedaction.redact(json)
    }
}
