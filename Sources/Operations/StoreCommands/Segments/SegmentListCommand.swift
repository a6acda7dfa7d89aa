import Bytes
package import CommandLine
import Crypto
import JSON
package import Linux
import Records
import SegmentInspection
package import SegmentLog

/// `daybook segment list`: what of a node's log is where.
package enum SegmentListCommand {
    package static let commands: [Command] = [
        Command(
            words: ["segment", "list"],
            summary: "list a node's segments and how much of each is live",
            details: """
                Only reads files, so it is safe while the node is running.

                Sizes, offsets and digests in all segment commands are those of the uncompressed bytes.
                They need as much memory as the largest segment, and this one also 16 to 40 bytes for
                each unique_id.

                Fields of --json:
                  superseded_bytes  records that have a later revision
                  erased_bytes      erased records and their tombstones
                  live_bytes        all other records
                  bytes             these, plus headers, padding, entries without records, and the
                                    tombstones of compacted records
                """,
            flags: [.inspectedDirectory, .json],
            examples: [
                "daybook segment list --data /var/lib/daybook/1",
                "daybook segment list --data ./daybook-data --json",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let directory = try StoreDirectory(arguments.value("data") ?? "")
        let listing = try read(directory)
        if arguments.isSet("json") {
            StandardStream.output.write(json(listing, prefix: directory.prefix))
        } else {
            StandardStream.output.write(
                try text(
                    listing, directory, picture: .forOutput(),
                    columns: SegmentPicture.columns()))
        }
        let damaged = listing.rows.filter { !$0.damage.isEmpty }
        for row in damaged {
            StandardStream.error.write(
                "daybook: \(directory.prefix)\(row.file.name) is damaged; unreadable parts are not "
                    + "counted. See `daybook segment inspect \(row.file.firstIndex)`\n")
        }
        return damaged.isEmpty ? .done : .refused
    }

    static func read(_ directory: StoreDirectory) throws(CommandFailure) -> SegmentListing {
        let seed = RevisionKey.Seed(high: RandomBytes.makeSeed(), low: RandomBytes.makeSeed())
        do throws(DiskError) {
            let total = try SegmentFiles(disk: directory.disk).byteCount(on: directory.disk)
            var progress = ScanProgress("reading", total: total)
            defer { progress.clear() }
            return try SegmentListing(disk: directory.disk, seed: seed) { progress.add($0) }
        } catch { throw directory.failure(error) }
    }

    /// One object a line in one array, by first sequence.
    static func json(_ listing: SegmentListing, prefix: String) -> [UInt8] {
        let lines = listing.rows.map { json($0, prefix: prefix).jsonText }
        return Array((lines.isEmpty ? "[]\n" : "[\n\(lines.joined(separator: ",\n"))\n]\n").utf8)
    }

    private static func json(_ row: SegmentRow, prefix: String) -> JSONObject {
        let last: UInt64? = row.nextSequence > row.firstSequence ? row.nextSequence.value - 1 : nil
        let usage = row.usage
        return [
            "file": prefix + row.file.name, "region": region(row),
            "generation": row.file.generation, "first_sequence": row.firstSequence.value,
            "last_sequence": last.orNull, "bytes": row.byteCount, "live_bytes": usage.liveBytes,
            "superseded_bytes": usage.supersededBytes, "erased_bytes": usage.erasedBytes,
            "expired_events": usage.expiredEvents > 0 ? usage.expiredEvents : nil,
            "sha256": "\(row.sha256)",
        ]
    }

    static func region(_ row: SegmentRow) -> String { row.file.isArchived ? "archive" : "tail" }

    static func text(
        _ listing: SegmentListing, _ directory: StoreDirectory, picture: SegmentPicture,
        columns: Int
    ) throws(CommandFailure) -> String {
        let rows = listing.rows
        let cells = rows.map { row in
            [
                "\(row.file.firstIndex)", region(row), "\(row.file.generation)",
                sequences(row), ByteText.text(row.byteCount),
                ByteText.share(row.usage.liveBytes, of: row.byteCount),
                ByteText.share(row.usage.supersededBytes, of: row.byteCount),
                ByteText.share(row.usage.erasedBytes, of: row.byteCount),
            ]
        }
        let titles: [(title: String, alignment: Table.Alignment)] = [
            ("FIRST-INDEX", .right), ("REGION", .left), ("GEN", .right), ("SEQUENCES", .right),
            ("SIZE", .right), ("LIVE", .right), ("SUPERSEDED", .right), ("ERASED", .right),
        ]
        let used = titles.indices.reduce(0) { sum, column in
            sum + 2 + ((cells.map { $0[column].count } + [titles[column].title.count]).max() ?? 0)
        }
        let width = min(max(columns - used, 12), 64)
        let largest = rows.map(\.byteCount).max() ?? 0
        var table = Table(titles + [("PICTURE", .left)])
        for (row, cells) in zip(rows, cells) {
            table.append(
                cells + [
                    picture.bar(
                        row.usage, byteCount: row.byteCount, largest: largest, width: width)
                ])
        }
        return table.text() + "\n" + (try totals(listing, directory)) + picture.legend
            + "\n"
    }

    private static func sequences(_ row: SegmentRow) -> String {
        guard row.nextSequence > row.firstSequence else { return "-" }
        return "\(row.firstSequence)-\(row.nextSequence.value - 1)"
    }

    /// Empty if no segment is compressed.
    private static func compression(
        of files: SegmentFiles, on disk: DirectoryDisk
    ) throws(DiskError) -> String {
        var total: (count: Int, bytes: Int, storedBytes: Int) = (0, 0, 0)
        for file in files.segments {
            guard let bytes = file.descriptor?.byteCount,
                let stored = try disk.storedByteCount(of: file.name), stored < bytes,
                try disk.byteCount(of: file.name) == bytes
            else { continue }
            total = (total.count + 1, total.bytes + bytes, total.storedBytes + stored)
        }
        guard total.count > 0 else { return "" }
        return "\(total.count) compressed from \(ByteText.text(total.bytes)) to "
            + "\(ByteText.text(total.storedBytes)) on the disk\n"
    }

    private static func totals(
        _ listing: SegmentListing, _ directory: StoreDirectory
    ) throws(CommandFailure) -> String {
        let rows = listing.rows
        let bytes = rows.reduce(0) { $0 + $1.byteCount }
        let live = rows.reduce(0) { $0 + $1.usage.liveBytes }
        let superseded = rows.reduce(0) { $0 + $1.usage.supersededBytes }
        let erased = rows.reduce(0) { $0 + $1.usage.erasedBytes }
        let archived = rows.count { $0.file.isArchived }
        let compacted = rows.count { $0.file.generation > 0 }
        func part(_ name: String, _ count: Int) -> String {
            "\(name) \(ByteText.text(count)) (\(ByteText.share(count, of: bytes)))"
        }
        var text =
            "\(Counted.text(rows.count, "segment")) of \(ByteText.text(bytes)) in all: "
            + "\(archived) in the archive, "
            + "\(compacted) compacted\n"
            + [
                part("live", live), part("superseded", superseded), part("erased", erased),
                part("other", bytes - live - superseded - erased),
            ].joined(separator: ", ") + "\n"
        if superseded > 0 {
            text +=
                "superseded bytes are counted uncompressed, and leave tombstones: "
                + "`daybook compact --dry-run` shows what a compaction would free\n"
        }
        let expired: Int = rows.reduce(0) { $0 + $1.usage.expiredEvents }
        if expired > 0 {
            text += "\(Counted.text(expired, "event")) expired or dropped as damaged\n"
        }
        do throws(DiskError) {
            text += try compression(of: listing.files, on: directory.disk)
            var besides = 0
            for name in listing.files.others {
                besides += try directory.disk.byteCount(of: name) ?? 0
            }
            if besides > 0 {
                text +=
                    "besides, \(ByteText.text(besides)) in "
                    + "\(Counted.text(listing.files.others.count, "file")) of other generations, "
                    + "which a compaction makes or removes\n"
            }
        } catch { throw directory.failure(error) }
        return text
    }
}

extension SegmentFiles {
    /// Bytes of the segments' files.
    package func byteCount(on disk: DirectoryDisk) throws(DiskError) -> Int {
        var sum = 0
        for segment in segments { sum += try disk.byteCount(of: segment.name) ?? 0 }
        return sum
    }
}
