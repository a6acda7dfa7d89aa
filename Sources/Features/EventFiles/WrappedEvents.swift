import JSON

/// Finds events that stand under members of one object, such as `{"runs":[…]}`.
struct WrappedEvents {
    /// Where they are, as `jq` writes it.
    private(set) var path: String = ""
    /// The offset of their array; nil unless they all stand in one.
    private(set) var arrayStart: Int?

    private var open: [(name: String, start: Int, isArray: Bool)] = []
    /// The name whose value comes next.
    private var name: String = ""
    /// The path of the object whose members have times, and the number of those members.
    private var keyedPath: String = ""
    private var keyedCount: Int = 0

    /// nil where the first object of `bytes` is an event or a row itself, or none was found. The text may
    /// be cut off.
    init?(_ bytes: [UInt8], _ options: EventFile.Options) {
        guard var offset = bytes.firstIndex(of: UInt8(ascii: "{")) else { return nil }
        let isAlone = !bytes[..<offset].contains(UInt8(ascii: "["))
        scan: while offset < bytes.count {
            switch bytes[offset] {
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                open.append((name, offset, bytes[offset] == UInt8(ascii: "[")))
                name = ""
                // A log with other names is known by its times.
                if isAlone, path.isEmpty, isOnlyArray, open.count <= 4,
                    options.constant("start_time") == nil, JSONSample(bytes, from: offset).hasTimes
                {
                    (path, arrayStart) = (written, offset)
                }
                // Runs may also be the members of an object, each under its own key.
                if isAlone, keyedCount < 3, (2...3).contains(open.count),
                    !open.contains(where: \.isArray),
                    options.constant("start_time") == nil, JSONSample(bytes, from: offset).hasTimes
                {
                    let parent = open.count == 3 ? Self.step(open[1].name) : "."
                    (keyedCount, keyedPath) = (keyedPath == parent ? keyedCount + 1 : 1, parent)
                }
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                guard open.count > 1 else {
                    if bytes[offset...].contains(UInt8(ascii: "{")) { return nil }
                    break scan
                }
                open.removeLast()
                name = ""
            case UInt8(ascii: "\""):
                guard let found = Self.string(bytes, &offset),
                    bytes[offset...].dropFirst().first(where: { $0 > 0x20 }) == UInt8(ascii: ":")
                else { break }
                name = found
                guard let parameter = options.parameters.first(where: { $0.name == found }) else {
                    break
                }
                if open.count == 1 { return nil }
                if path.isEmpty, parameter.isRequired {
                    let isKeyed: Bool = keyedCount > 0 && hasSibling(with: found, in: bytes)
                    path = isKeyed ? keyedPath + "[]" : written
                    return
                }
            default: break
            }
            offset += 1
        }
        if path.isEmpty, keyedCount == 3, !JSONSample(bytes, from: 0).hasTimes {
            path = keyedPath + "[]"
        }
        if path.isEmpty { return nil }
    }

    /// A member, as `jq` writes it.
    private static func step(_ name: String) -> String {
        let isPlain =
            name.first?.isNumber != true
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
        return isPlain ? "." + name : ".\"\(name.replacing("'", with: "\\u0027"))\""
    }

    /// Whether the innermost object is a member, and the next one is an object that has `member` too.
    private func hasSibling(with member: String, in bytes: [UInt8]) -> Bool {
        var document = JSONDocument()
        guard (2...3).contains(open.count), !open.contains(where: \.isArray),
            let end = try? document.parseFirst(
                bytes.span, in: open[open.count - 1].start..<bytes.count),
            let next = bytes[end...].firstIndex(where: { "{}".utf8.contains($0) })
        else { return false }
        return JSONSample(bytes, from: next).names.contains(member)
    }

    private var isOnlyArray: Bool {
        open.last?.isArray == true && !open.dropLast().contains(where: \.isArray)
    }

    /// `offset` is then at the last quote.
    private static func string(_ text: [UInt8], _ offset: inout Int) -> String? {
        let start = offset + 1
        offset = start
        while offset < text.endIndex, text[offset] != UInt8(ascii: "\"") {
            offset += text[offset] == UInt8(ascii: "\\") ? 2 : 1
        }
        return offset < text.endIndex ? String(decoding: text[start..<offset], as: UTF8.self) : nil
    }

    private var written: String {
        open.dropFirst().map {
            ($0.name.isEmpty ? "" : Self.step($0.name)) + ($0.isArray ? "[]" : "")
        }
        .joined()
    }
}
