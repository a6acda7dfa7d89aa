import CommandLine
import Diagnosis
import Linux
import Records
import SegmentLog

/// `daybook doctor DIR`: the inspection of a directory as a report.
enum DirectoryReport {
    /// `cluster`: the status that the same command fetched. `flags`: how it reached the gateway.
    static func make(
        _ path: String, cluster: ClusterView?, flags: String
    ) throws(CommandFailure) -> DoctorReport {
        let directory: StoreDirectory
        switch try StoreLayout(path) {
        case .new: throw StoreDirectory.noStore(at: path)
        case .missing(let problem):
            return DoctorReport(lookedAt: [path], findings: [problem.finding])
        case .found(let found): directory = found
        }
        let inspection = try StoreInspection(directory, .quick)
        let depth =
            inspection.files?.validation == nil
            ? "the beginnings and sizes of its files" : "every event"
        var report = DoctorReport(
            unseen: inspection.unchecked,
            findings: inspection.problems.filter { $0.severity > .note }.map(\.finding),
            warnings: inspection.problems.filter { $0.severity == .note }.map(\.text))
        if directory.isBackup {
            report.add(
                BackupExamination(path)?.diagnosis(now: .now, depth: depth)
                    ?? DoctorReport(lookedAt: ["\(path): a backup; \(depth)"]))
            if inspection.files?.validation == nil, let newest = Generations.list(path).last {
                do {
                    report.findings += try DirectoryPieces(path: path).gaps(after: newest, in: path)
                } catch { throw CommandFailure(.local, "\(error)") }
            }
            return report
        }
        let type: FileSystemType
        do throws(SystemError) { type = try FileSystemType(of: directory.disk.path) } catch {
            throw .local(error)
        }
        let caveat =
            " (copy-on-write: a node may not start once it is full, and snapshots keep erased events)"
        report.lookedAt = [
            "\(directory.disk.path): \(inspection.isInUse ? "a" : "no") node runs on it; file system "
                + "\(type)\(type.isCopyOnWrite ? caveat : ""); owners, identity, keys, free space, and \(depth)"
        ]
        if let cluster, let found = mismatch(of: directory, with: cluster, flags: flags) {
            report.findings.append(found)
        }
        return report
    }

    /// A finding if the cluster does not know the directory as a member's disk.
    private static func mismatch(
        of directory: StoreDirectory, with cluster: ClusterView, flags: String
    ) -> Finding? {
        guard let identity = directory.identity else { return nil }
        let (path, node) = (directory.disk.path, "\(identity.nodeID)")
        guard cluster.clusterID == "\(identity.clusterID)" else {
            return Finding(
                name: "cluster-foreign", node: node,
                problem: "\(path) belongs to a different cluster than the gateway.",
                meaning:
                    "Its node cannot join this cluster. Neither cluster's events are affected.",
                command: "daybook status\(flags)")
        }
        guard let member = cluster.node(UInt64(node)), case let known?? = member.incarnation,
            known != "\(identity.incarnation)"
        else { return nil }
        return Finding(
            name: "disk-unknown", node: node,
            problem: "\(path) is not the disk that the cluster has on record for node \(node).",
            meaning:
                "This directory does not hold what the node acknowledged, so its vote does not "
                + "count. "
                + (directory.memberRoot.map(cluster.installation.replacementSteps)
                    ?? "Remove the node and add it again."),
            command: directory.memberRoot != nil
                ? cluster.installation.replacementCommand(member.address)
                : "daybook member remove \(node)\(flags)")
    }
}
