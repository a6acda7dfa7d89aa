import Bytes
package import CommandLine
import Crypto
import JSON
import Linux
import Records
import SegmentInspection
import SegmentLog

/// `daybook segment inspect`: one segment from the inside.
package enum SegmentInspectCommand {
    package static let commands: [Command] = [
        Command(
            words: ["segment", "inspect"], aliases: ["show"], operands: "FILE|FIRST-INDEX",
            operandCount: 1,
            summary: "show a segment's header, entries and any damage",
            details: "Exits with 1 if the segment is damaged.",
            flags: [
                .value("data", "DIR", "the node's data directory; not needed if FILE is a path"),
                .toggle("entries", "one line for each entry"), .json,
            ],
            examples: [
                "daybook segment inspect 1 --data /var/lib/daybook/1",
                "daybook segment inspect --entries /var/lib/daybook/1/00000000000000000001.segment",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let (directory, file) = try find(arguments.positional[0], arguments.value("data"))
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try SegmentBytes.read(file, from: directory.disk)
        } catch { throw directory.failure(error) }
        let view = SegmentView(file, bytes)
        let output =
            switch (arguments.isSet("entries"), arguments.isSet("json")) {
            case (false, false): Array(view.text(prefix: directory.prefix).utf8)
            case (false, true): view.json(prefix: directory.prefix)
            case (true, false): Array(view.entriesText().utf8)
            case (true, true): view.entriesJSON()
            }
        StandardStream.output.write(output)
        return view.damage.isEmpty ? .done : .refused
    }

    /// The segment that is meant: the index of its first entry, a name in `data`, or a path.
    private static func find(
        _ text: String, _ data: String?
    ) throws -> (StoreDirectory, SegmentFile) {
        let name = text.split(separator: "/").last.map(String.init) ?? text
        guard let path = data ?? (text.contains("/") ? SmallFile.parent(of: text) : nil) else {
            throw UsageError("--data is missing: name the directory that contains \(text)")
        }
        let directory = try StoreDirectory(path)
        let files: SegmentFiles
        do throws(DiskError) {
            files = try SegmentFiles(disk: directory.disk)
        } catch { throw directory.failure(error) }
        if let known = files.segment(named: name) { return (directory, known) }
        if let index = UInt64(name), let known = files.segment(LogIndex(index)) {
            return (directory, known)
        }
        throw CommandFailure(
            .local, "\(path) has no segment \(text); `daybook segment list` shows them")
    }
}

/// One segment, read whole.
struct SegmentView {
    struct Row {
        let header: EntryHeader
        let offset: Int
    }

    let file: SegmentFile
    let header: SegmentHeader?
    private(set) var entries: [Row] = []
    private(set) var damage: [Damage] = []
    let byteCount: Int
    let unfinished: Range<Int>?
    let sha256: Digest
    /// The root of its chunk digests.
    let root: Digest
    private(set) var usage: SegmentUsage?

    init(_ file: SegmentFile, _ bytes: [UInt8]) {
        self.file = file
        let bytes = bytes.span
        var reading = SegmentEntries(
            bytes, file: file, expected: file.descriptor?.header(after: file.previous))
        header = reading.header
        var count = UsageCount(seed: RevisionKey.Seed(0))
        count.begin(cut: reading.header?.compaction?.cut)
        while let step = reading.next(bytes) {
            switch step {
            case .damage(let range, let defect): damage.append(Damage(range, defect.text))
            case .entry(let entry, let offset):
                entries.append(Row(header: entry, offset: offset))
                do throws(EntryDefect) {
                    try count.add(entry, at: offset, in: bytes)
                } catch {
                    let range = offset..<(offset + entry.byteCount)
                    damage.append(Damage(range, LogDefect.entry(error).text))
                }
            }
        }
        usage = count.segments.first
        unfinished = reading.unfinished
        byteCount = file.isLast ? reading.end : bytes.count
        let hash = SHA256()
        hash.begin()
        hash.update(bytes, in: 0..<byteCount)
        sha256 = hash.finishDigest()
        var hasher = ChunkHasher()
        hasher.update(bytes, in: 0..<byteCount)
        root = hasher.finish().root(hash)
        if let descriptor = file.descriptor, descriptor.digest != root, damage.isEmpty {
            damage.append(Damage(0..<bytes.count, LogDefect.digest.text))
        }
    }

    /// Kinds and how many entries are of each, in the order of the kinds.
    private var kinds: [(kind: EntryKind, count: Int)] {
        EntryKind.allCases.compactMap { kind in
            let count = entries.count { $0.header.kind == kind }
            return count > 0 ? (kind, count) : nil
        }
    }

    func text(prefix: String) -> String {
        var lines: [(String, String)] = []
        let region = file.isArchived ? "archive" : "tail"
        lines.append(("segment", "\(prefix)\(file.name)"))
        lines.append(
            ("what", "\(region), generation \(file.generation), \(ByteText.text(byteCount))"))
        if let header {
            lines.append(("cluster", "\(header.clusterID)"))
            lines.append(
                (
                    "begins at",
                    "index \(header.firstIndex), sequence \(header.firstSequence), after an entry of "
                        + "term \(header.previousTerm) with checksum "
                        + HexText.text(header.previousChecksum)
                ))
            if let compaction = header.compaction {
                lines.append(
                    (
                        "compacted",
                        "by entry \(compaction.compaction), cut before sequence \(compaction.cut)"
                            + (compaction.sealCount > 1
                                ? ", merged from \(compaction.sealCount) segments" : "")
                    ))
            }
        }
        if let last = entries.last?.header {
            lines.append(
                (
                    "ends at",
                    "index \(last.index), next sequence \(last.nextSequence), term \(last.term)"
                        + (last.kind == .seal ? ", sealed" : ", open")
                ))
        }
        let kinds = kinds.map { "\($0.count) \($0.kind.text)" }.joined(separator: ", ")
        lines.append(("entries", "\(entries.count)" + (kinds.isEmpty ? "" : ": \(kinds)")))
        if let usage {
            lines.append(
                (
                    "events",
                    "\(usage.records) whole, \(usage.stubs) compacted, "
                        + "\(usage.erasedStubs) erased"
                        + (usage.expiredEvents > 0
                            ? ", \(usage.expiredEvents) expired or dropped" : "")
                ))
        }
        lines.append(("sha256", "\(sha256)"))
        lines.append(("digest", "\(root)" + digestVerdict))
        if let unfinished {
            lines.append(
                (
                    "behind it",
                    "\(Counted.text(unfinished.count, "byte")) of a write that was cut, "
                        + "or is under way"
                ))
        }
        for damage in damage { lines.append(("DAMAGED", SegmentVerifyCommand.text(damage))) }
        return lines.map { title, text in
            title + String(repeating: " ", count: max(1, 11 - title.count)) + text + "\n"
        }.joined()
    }

    private var digestVerdict: String {
        guard let descriptor = file.descriptor else { return "" }
        return descriptor.digest == root
            ? ", as the manifest says" : ", but the manifest says \(descriptor.digest)"
    }

    func json(prefix: String) -> [UInt8] {
        var object: JSONObject = [
            "file": prefix + file.name, "region": file.isArchived ? "archive" : "tail",
            "generation": file.generation, "bytes": byteCount,
        ]
        if let header {
            object += [
                "cluster_id": "\(header.clusterID)", "first_index": header.firstIndex.value,
                "first_sequence": header.firstSequence.value,
                "previous_term": header.previousTerm.value,
                "previous_checksum": HexText.text(header.previousChecksum),
            ]
        }
        if let compaction = header?.compaction {
            object += [
                "cut": compaction.cut.value, "compaction": compaction.compaction.value,
                "seal_checksum": HexText.text(compaction.sealChecksum),
                "merged_segments": compaction.hasExpiry ? compaction.sealCount : nil,
            ]
        }
        if let last = entries.last?.header {
            object += [
                "last_index": last.index.value, "next_sequence": last.nextSequence.value,
                "sealed": last.kind == .seal,
            ]
        }
        var counts: JSONObject = [:]
        for (kind, count) in kinds { counts.add("\(kind.name)", count) }
        object.add("entries", counts)
        if let usage {
            object += [
                "records": usage.records, "stubs": usage.stubs, "erased_stubs": usage.erasedStubs,
                "expired_events": usage.expiredEvents > 0 ? usage.expiredEvents : nil,
            ]
        }
        object += [
            "sha256": "\(sha256)", "digest": "\(root)", "damage": SegmentVerifyCommand.json(damage),
        ]
        return object.jsonLine
    }

    func entriesText() -> String {
        var table = Table([
            ("OFFSET", .right), ("INDEX", .right), ("TERM", .right), ("KIND", .left),
            ("TIME", .left), ("BYTES", .right), ("SEQUENCE", .right), ("RECORDS", .right),
        ])
        for row in entries {
            let header = row.header
            var time: [UInt8] = []
            RFC3339.append(header.timestamp, to: &time)
            table.append([
                "\(row.offset)", "\(header.index)", "\(header.term)", header.kind.text,
                String(decoding: time, as: UTF8.self), "\(header.byteCount)",
                "\(header.firstSequence)", "\(header.recordCount)",
            ])
        }
        return table.text()
            + damage.map { "DAMAGED \(SegmentVerifyCommand.text($0))\n" }.joined()
    }

    /// One entry a line.
    func entriesJSON() -> [UInt8] {
        entries.flatMap { row -> [UInt8] in
            let header = row.header
            return JSONObject([
                "offset": row.offset, "index": header.index.value, "term": header.term.value,
                "kind": header.kind.text, "time": header.timestamp, "bytes": header.byteCount,
                "first_sequence": header.firstSequence.value, "records": header.recordCount,
                "checksum": HexText.text(header.checksum),
            ]).jsonLine
        }
    }
}

/// Checksums for people.
enum HexText {
    /// Eight hexadecimal digits.
    static func text(_ value: UInt32) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }
}

extension EntryKind {
    /// The name of docs/reference/record-format.md.
    var text: String { "\(name)" }

    var name: StaticString {
        switch self {
        case .genesis: "genesis"
        case .events: "events"
        case .noOperation: "no-operation"
        case .seal: "SEAL"
        case .membership: "MEMBERSHIP"
        case .directory: "directory"
        case .compact: "COMPACT"
        case .compactDone: "COMPACT_DONE"
        case .compactAbandoned: "COMPACT_ABANDONED"
        case .collect: "GC"
        case .erase: "ERASE"
        case .checkpoint: "CHECKPOINT"
        case .upgrade: "UPGRADE"
        case .pruned: "pruned"
        }
    }
}
