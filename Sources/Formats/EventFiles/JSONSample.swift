import JSON

/// The first objects of a JSON text, to tell a log with other names from a file of events.
struct JSONSample {
    private static let objectLimit: Int = 200
    private static let nameLimit: Int = 256

    /// In the order in which they first occur.
    private var names: [String] = []
    private var objects: [[String: String]] = []
    /// Members of members that are named like a duration, such as `stats.duration`.
    private var nestedDurations: Set<String> = []

    /// Whether the text begins as JSON does, and not as `[Start],[End]` or `{6F9619FF-…}`.
    static func isJSON(_ text: ArraySlice<UInt8>) -> Bool {
        guard text.first == UInt8(ascii: "{") || text.first == UInt8(ascii: "[") else {
            return false
        }
        let next = text.first { $0 > 0x20 && !"{[,".utf8.contains($0) }
        return next.map { "\"}]/#".utf8.contains($0) } ?? true
    }

    /// Reads from `start` to the first thing that is no object.
    init(_ bytes: [UInt8], from start: Int) {
        var (document, offset) = (JSONDocument(), start)
        while objects.count < Self.objectLimit,
            let first = bytes[offset...].firstIndex(where: { $0 > 0x20 && !"[,".utf8.contains($0) }
            ),
            bytes[first] == UInt8(ascii: "{"),
            let end = try? document.parseFirst(bytes.span, in: first..<bytes.count)
        {
            func text(_ value: Int) -> String? {
                guard ![.null, .object, .array].contains(document.kind(value)) else { return nil }
                return document.string(value, from: bytes.span)
                    ?? String(decoding: bytes[document[value].range], as: UTF8.self)
            }
            var object: [String: String] = [:]
            for (name, value) in document.namedValues(of: document.root, in: bytes) {
                if names.count < Self.nameLimit, !names.contains(name) { names.append(name) }
                object[name] = text(value)
                for (inner, value) in document.namedValues(of: value, in: bytes)
                where !(name + inner).contains(".") && Self.isDuration(inner) {
                    nestedDurations.insert("\(name).\(inner)")
                    object["\(name).\(inner)"] = text(value)
                }
            }
            objects.append(object)
            offset = end
        }
    }

    /// Nested members are about anything, so only the plainest words count.
    private static func isDuration(_ name: String) -> Bool {
        ["duration", "elapsed"].contains(where: name.lowercased().contains)
            && ColumnHints(name).durationTarget != nil
    }

    var hasTimes: Bool { objects.contains { $0.values.contains { CellTime.time($0) != nil } } }

    /// With flags that read it, if no object comes close to an event.
    func error(_ options: EventFile.Options) -> UnreadableFile? {
        let assigned = Set(options.assignments.compactMap { $0.target?.parameter })
        let lacking = options.neededParameters.filter {
            !assigned.contains($0) && !names.contains($0)
        }
        // An object with nothing but parameters is a faulty event.
        let isForeign = names.contains { name in !options.parameters.contains { $0.name == name } }
        guard isForeign, lacking.count >= 2, let guess = ColumnGuess(table, options),
            let flags = guess.flags(),
            flags[1].contains("=")
        else { return nil }
        return UnreadableFile(
            "has objects without \(lacking.joined(separator: ", "))", suggestion: flags,
            doubts: guess.doubts())
    }

    private var table: TableSample {
        var text = TextWindow()
        // Several durations are those of a run's parts.
        let names: [String] =
            names + (nestedDurations.count == 1 ? nestedDurations.subtracting(names) : [])
        for row in [names] + objects.map({ object in names.map { object[$0] ?? "" } }) {
            let cells = row.map { "\"\($0.replacing("\"", with: "\"\""))\"" }
            text.bytes += (cells.joined(separator: ",") + "\n").utf8
        }
        text.isAtEnd = true
        return TableSample(text)
    }
}
