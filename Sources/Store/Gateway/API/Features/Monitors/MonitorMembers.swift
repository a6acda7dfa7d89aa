import JSON

/// Reads the members of a monitor's definition, and tells those that are cleared from those that are
/// left out. Each function returns nil for a member that is left out or invalid.
struct MonitorMembers {
    var reader: ParameterReader
    /// Only an update has any: elsewhere `null` counts as left out.
    private var nulls: [ParameterName] = []

    init(_ reader: ParameterReader, _ bytes: Span<UInt8>, isUpdate: Bool) {
        self.reader = reader
        guard isUpdate, reader.set.hasBodyObject else { return }
        let document: JSONDocument = reader.set.document
        var next: Int? = document.firstChild(of: document.root)
        while let member = next {
            next = document.nextName(after: member, in: document.root)
            guard document.kind(document.value(of: member)) == .null else { continue }
            let text: String? = document.string(member, from: bytes)
            nulls += reader.route.parameters.map(\.name).filter { $0.text == text }
        }
    }

    func isCleared(_ name: ParameterName) -> Bool {
        reader.set.isEmpty(name) || (reader.set[name] == .absent && nulls.contains(name))
    }

    func hasFault(_ name: ParameterName) -> Bool {
        reader.faults.contains { $0.parameter == name.text }
    }

    mutating func text(_ name: ParameterName) -> String? {
        isCleared(name) ? "" : reader.text(name)
    }

    mutating func flag(_ name: ParameterName) -> Bool? {
        isCleared(name) ? false : reader.flag(name)
    }

    /// `limit` fits into 32 bits.
    mutating func number(_ name: ParameterName, upTo limit: Int64, _ bytes: Span<UInt8>) -> UInt32?
    {
        if isCleared(name) { return 0 }
        return reader.number(name, in: 0...limit, bytes).map { UInt32($0) }
    }
}
