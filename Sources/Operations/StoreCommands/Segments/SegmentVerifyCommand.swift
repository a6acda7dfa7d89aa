import Bytes
package import CommandLine
import JSON
import Linux
import SegmentInspection
import SegmentLog

/// `daybook segment verify`: every byte of a node's directory against all that is known of it.
package enum SegmentVerifyCommand {
    package static let commands: [Command] = [
        Command(
            words: ["segment", "verify"],
            summary: "check every byte of a data directory for damage",
            details:
                "Only reads files, so it is safe while the node is running. Exits with 1 if a file "
                + "is damaged.",
            flags: [.inspectedDirectory, .json],
            examples: [
                "daybook segment verify --data /var/lib/daybook/1",
                "daybook segment verify --data ./daybook-data --json",
            ], run: run)
    ]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        let directory = try StoreDirectory(arguments.value("data") ?? "")
        let isJSON = arguments.isSet("json")
        var damaged: [FileReport] = []
        var count = 0
        var progress: ScanProgress
        do throws(DiskError) {
            let total = try SegmentFiles(disk: directory.disk).byteCount(on: directory.disk)
            progress = ScanProgress("verifying", total: total)
            var verification = Verification(disk: directory.disk)
            try verification.run {
                progress.add($0)
            } report: { report in
                progress.clear()
                count += 1
                if !report.damage.isEmpty { damaged.append(report) }
                StandardStream.output.write(
                    isJSON
                        ? json(report, prefix: directory.prefix)
                        : Array(line(report, prefix: directory.prefix).utf8))
            }
        } catch { throw directory.failure(error) }
        progress.clear()
        if !isJSON {
            StandardStream.output.write(
                summary(damaged, count: count, speed: progress.speed(), directory))
        }
        return damaged.isEmpty ? .done : .refused
    }

    /// One line of a file, and one of each damaged range.
    static func line(_ report: FileReport, prefix: String) -> String {
        let verdict = report.damage.isEmpty ? "ok     " : "DAMAGED"
        let size = ByteText.text(report.byteCount)
        let padding = String(repeating: " ", count: max(0, 10 - size.count))
        return "\(verdict)  \(padding)\(size)  \(prefix)\(report.file): \(report.contents)\n"
            + report.damage.map { "         \(text($0))\n" }.joined()
    }

    static func text(_ damage: Damage) -> String {
        damage.range.isEmpty
            ? damage.reason
            : "bytes \(damage.range.lowerBound) to \(damage.range.upperBound - 1): \(damage.reason)"
    }

    static func json(_ report: FileReport, prefix: String) -> [UInt8] {
        JSONObject([
            "file": prefix + report.file, "bytes": report.byteCount, "ok": report.damage.isEmpty,
            "contents": report.contents, "damage": json(report.damage),
        ]).jsonLine
    }

    /// `from` to before `to`.
    static func json(_ damage: [Damage]) -> [JSONObject] {
        damage.map {
            ["from": $0.range.lowerBound, "to": $0.range.upperBound, "reason": $0.reason]
        }
    }

    private static func summary(
        _ damaged: [FileReport], count: Int, speed: String, _ directory: StoreDirectory
    ) -> String {
        let head = "\n\(Counted.text(count, "file")), \(speed)\n"
        guard !damaged.isEmpty else { return head + "All of it is as it was written.\n" }
        let ranges = damaged.reduce(0) { $0 + $1.damage.count }
        return head + Counted.text(ranges, "damaged place")
            + " in \(Counted.text(damaged.count, "file")):\n"
            + damaged.flatMap { report in
                report.damage.map { "  \(directory.prefix)\(report.file): \(text($0))\n" }
            }.joined()
    }
}
