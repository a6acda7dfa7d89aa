/// Finds events that stand under members of one object, such as `{"events":[…]}`.
struct WrappedEvents {
    private var path: [String] = []
    private var isInArray: [Bool] = []
    /// The name whose value comes next.
    private var name = ""

    /// Where the events are, as `jq` writes it; nil where the first object of `text` is an event itself, or
    /// none was found. `text` may be cut off.
    static func path(_ text: ArraySlice<UInt8>, _ parameters: [EventParameter]) -> String? {
        var search = WrappedEvents()
        return search.find(text.drop { $0 != UInt8(ascii: "{") }, parameters)
    }

    private mutating func find(
        _ text: ArraySlice<UInt8>, _ parameters: [EventParameter]
    ) -> String? {
        var offset = text.startIndex
        while offset < text.endIndex {
            switch text[offset] {
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                path.append(name)
                isInArray.append(text[offset] == UInt8(ascii: "["))
                name = ""
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                if path.count <= 1 { return nil }
                path.removeLast()
                isInArray.removeLast()
                name = ""
            case UInt8(ascii: "\""):
                guard let found = Self.string(text, &offset) else { return nil }
                let next = text[offset...].dropFirst().first { $0 > 0x20 }
                guard next == UInt8(ascii: ":") else { break }
                name = found
                let isParameter = parameters.contains { $0.name == found && $0.isRequired }
                if path.count == 1, parameters.contains(where: { $0.name == found }) { return nil }
                if isParameter { return written }
            default: break
            }
            offset += 1
        }
        return nil
    }

    /// `offset` is then at the last quote.
    private static func string(_ text: ArraySlice<UInt8>, _ offset: inout Int) -> String? {
        let start = offset + 1
        offset = start
        while offset < text.endIndex, text[offset] != UInt8(ascii: "\"") {
            offset += text[offset] == UInt8(ascii: "\\") ? 2 : 1
        }
        return offset < text.endIndex ? String(decoding: text[start..<offset], as: UTF8.self) : nil
    }

    private var written: String {
        zip(path, isInArray).dropFirst().map { name, isArray in
            (name.isEmpty ? "" : "." + name) + (isArray ? "[]" : "")
        }.joined()
    }
}
