import CommandLine
import Diagnosis
import JSON
import Linux

/// `daybook backup list [DESTINATION]`.
enum BackupList {
    static let words: [String] = ["list", "status"]

    static func run(_ arguments: Arguments) throws -> ExitCode {
        if let problem = arguments.problems.first { throw UsageError(problem) }
        if arguments.positional.count > 1 { return try list(arguments.positional[1], arguments) }
        let view = try ClusterView(asking: try HTTPClient(arguments))
        guard let backups = view.backups else {
            throw CommandFailure(
                .refused,
                "no record of backups is available: it needs an administrator's token and a finished "
                    + "upgrade. To back up into a directory of that name, write "
                    + "./\(arguments.positional[0])")
        }
        StandardStream.output.write(
            arguments.isSet("json") ? backups.jsonLine : Array(BackupLines.text(view).utf8))
        return .done
    }

    /// Prints the backups of a directory or a bucket, the oldest first.
    private static func list(_ destination: String, _ arguments: Arguments) throws -> ExitCode {
        let (root, generations, broken) = try contents(of: destination)
        for generation in generations {
            let marker = generation.marker
            let path = generation.name.isEmpty ? root : "\(root)/\(generation.name)"
            let row: JSONObject = [
                "path": path, "backup": generation.name.isEmpty ? nil : generation.name,
                "cluster_id": "\(marker.clusterID)", "series": marker.series.number,
                "created_at": marker.createdAt, "next_sequence": marker.nextSequence,
            ]
            let line = Printable.text("\(path): \(marker.events) of cluster \(marker.clusterID)")
            StandardStream.output.write(
                arguments.isSet("json") ? row.jsonLine : Array("\(line)\n".utf8))
        }
        for name in broken {
            Warnings.print("daybook: \(root)/\(name): the backup's record is missing or damaged")
        }
        if generations.isEmpty, broken.isEmpty { Warnings.print("\(root) has no backup") }
        return broken.isEmpty ? .done : .refused
    }

    /// A single backup is a generation without a name.
    private static func contents(of path: String) throws
        -> (root: String, generations: [Generation], broken: [String])
    {
        if Bucket.isURL(path) {
            let backups = try BucketBackups(path)
            return (backups.bucket.url, backups.all.map(\.generation), backups.broken.map(\.name))
        }
        guard SmallFile.exists(path + "/.") else {
            throw CommandFailure(.local, "there is no directory \(path)")
        }
        try Generations.requireReadable(path)
        let single = BackupMarker(in: path).map { [Generation(name: "", marker: $0)] } ?? []
        let dated = Generations.list(path)
        let broken = try StoreDirectory.names(in: path).filter { name in
            Generations.isDated(name) && !dated.contains { $0.name == name }
                && (try? StoreDirectory("\(path)/\(name)")) != nil
        }
        return (path, dated + single, broken)
    }
}
