import Bytes
import CommandLine
import JSON
import Records

/// The unique_ids that `daybook erase` is given as operands or in a file, each once.
struct ListedIDs {
    /// Bytes of the file: enough for the most and longest unique_ids, with CR LF.
    private static let fileBytes: Int = MatchedEvents.limit * (Limits.shortStringBytes + 2) + 3

    private(set) var ids: [String] = []
    /// The ids seen, as bytes: two spellings of a letter are two unique_ids.
    private var known: Set<[UInt8]> = []

    init(operands: [String]) throws {
        for (offset, id) in operands.enumerated() {
            if let problem = add(Array(id.utf8)) {
                throw UsageError("UNIQUE_ID \(offset + 1) \(problem)")
            }
        }
    }

    /// Reads one unique_id a line, and skips empty lines. Lines end with LF, CR or both.
    /// `-` is standard input.
    init(file path: String) throws {
        let text: String = try TextFile.read(
            path == "-" ? "/dev/stdin" : path, limit: Self.fileBytes)
        var rest: Substring.UTF8View = text[...].utf8
        var number: Int = 0
        while !rest.isEmpty {
            let line: [UInt8] = Array(rest.prefix { $0 != 0x0A && $0 != 0x0D })
            rest = rest.dropFirst(line.count)
            rest = rest.dropFirst(rest.starts(with: "\r\n".utf8) ? 2 : 1)
            number += 1
            guard !line.isEmpty, let problem = add(line) else { continue }
            throw CommandFailure(
                .local, "\(path):\(number): the unique_id \(problem); nothing was erased")
        }
    }

    /// The output of a dry run.
    var text: [UInt8] {
        let summary: String =
            "\(Counted.text(ids.count, "unique_id")) listed, not checked against events or holds; "
            + "nothing was changed\n"
        return Array((ids.map { Printable.identifier($0) + "\n" }.joined() + summary).utf8)
    }

    /// The same for `--json`.
    var json: [UInt8] { JSONObject(["dry_run": true, "unique_ids": ids]).jsonLine }

    /// Returns what is wrong with the unique_id, if anything.
    private mutating func add(_ id: [UInt8]) -> String? {
        guard !id.isEmpty else { return "is empty" }
        guard id.count <= Limits.shortStringBytes else {
            return "has more than \(Limits.shortStringBytes) bytes"
        }
        guard known.insert(id).inserted else { return nil }
        ids.append(String(decoding: id, as: UTF8.self))
        return ids.count > MatchedEvents.limit
            ? "exceeds the limit of \(MatchedEvents.limit) for one command" : nil
    }
}
