import JSON
import Records

/// The first objects of a JSON text, which show where its events are.
package struct JSONSample {
    private static let objectLimit: Int = 200
    package static let nameLimit: Int = 256

    /// The names of the objects' members, in the order in which they first occur.
    package private(set) var names: [String] = []
    package private(set) var objects: [[String: String]] = []
    /// The offset after the last of them.
    private var end: Int
    package let bytes: [UInt8]
    /// The position of each object in `bytes`.
    package private(set) var ranges: [Range<Int>] = []

    /// Whether the text begins as JSON does, and not as `[Start],[End]` or `{6F9619FF-…}`.
    static func isJSON(_ text: ArraySlice<UInt8>) -> Bool {
        guard text.first == UInt8(ascii: "{") || text.first == UInt8(ascii: "[") else {
            return false
        }
        let next = text.first { $0 > 0x20 && !"{[,".utf8.contains($0) }
        return next.map { "\"}]/#".utf8.contains($0) } ?? true
    }

    /// The offset after the first brace, if the text is one object whose members are runs.
    static func startOfKeyedRuns(in bytes: [UInt8], _ options: EventFile.Options) -> Int? {
        guard let brace = bytes.firstIndex(where: { $0 > 0x20 }), bytes[brace] == UInt8(ascii: "{"),
            options.constant("start_time") == nil
        else { return nil }
        let sample = JSONSample(bytes, from: brace + 1, isKeyed: true)
        // Runs are alike. The sections of one run, or of a report, are not.
        let shared: [String] = sample.names.filter { name in
            2 * sample.objects.count { $0[name] != nil } > sample.objects.count
        }
        let dated: Int = sample.objects.count { object in
            shared.contains { CellTime.time(object[$0] ?? "") != nil }
        }
        guard dated > 2, shared.count > 1 else { return nil }
        // The rest must be another run, the closing brace, or a key at which the sample ends.
        let rest = bytes[sample.end...].filter { $0 > 0x20 && $0 != UInt8(ascii: ",") }
        let isOver: Bool = rest == [UInt8(ascii: "}")] || !rest.contains(where: "{}[".utf8.contains)
        return isOver || KeyedRun(rest, at: 0) != nil ? brace + 1 : nil
    }

    /// Reads from `start` to the first thing that is no object. `isKeyed`: each has a key before it.
    init(_ bytes: [UInt8], from start: Int, isKeyed: Bool = false) {
        var document = JSONDocument()
        (self.bytes, end) = (bytes, start)
        while objects.count < Self.objectLimit,
            let first = bytes[end...].firstIndex(where: { $0 > 0x20 && !"[,".utf8.contains($0) }
            ),
            let brace = isKeyed ? KeyedRun(bytes, at: first)?.start : first,
            bytes[brace] == UInt8(ascii: "{"),
            let next = try? document.parseFirst(bytes.span, in: brace..<bytes.count)
        {
            objects.append(cells(of: document))
            ranges.append(brace..<next)
            end = next
        }
        // The empty column makes the suggestion keep the keys in the notes.
        if isKeyed { names.append(KeyedRun.member) }
    }

    /// The text of each member that is not null, and of nested ones with a role, by their paths.
    private mutating func cells(of document: JSONDocument) -> [String: String] {
        let bytes = bytes
        var cells: [String: String] = [:]
        func addNested(_ object: Int, under path: [String]) {
            for (name, value) in document.namedValues(of: object, in: bytes)
            where !name.contains(".") {
                switch document.kind(value) {
                case .null, .array: break
                case .object: if path.count < 2 { addNested(value, under: path + [name]) }
                default:
                    guard ColumnWords(name).role != nil else { continue }
                    let column = (path + [name]).joined(separator: ".")
                    cells[column] = document.sampleText(of: value, in: bytes)
                }
            }
        }
        for (name, value) in document.namedValues(of: document.root, in: bytes) {
            if names.count < Self.nameLimit, !names.contains(name) { names.append(name) }
            let kind = document.kind(value)
            guard kind != .null else { continue }
            // A placeholder stands for a list or an object, unless it may hold errors.
            let isOpaque = (kind == .object || kind == .array) && !ColumnWords(name).isError
            cells[name] = isOpaque ? "[…]" : document.sampleText(of: value, in: bytes)
            if !name.contains(".") { addNested(value, under: [name]) }
        }
        return cells
    }

    /// Whether the objects are those of dbt's `run_results.json`, whose times are nested.
    package var isFromDBT: Bool {
        ["unique_id", "status", "timing", "execution_time"].allSatisfy(names.contains)
    }

    var hasTimes: Bool {
        isFromDBT
            || objects.contains { object in
                names.contains { CellTime.time(object[$0] ?? "") != nil }
            }
    }

}
