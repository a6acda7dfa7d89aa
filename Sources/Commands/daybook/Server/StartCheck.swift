import Bytes
import CommandLine
import Linux
import Records
import SegmentLog
import Server
import StoreCommands

/// Decides from the inspection of their directory whether `serve` and `node` start.
enum StartCheck {
    /// Returns the directory of the log, which is founded if `root` is new, and the number of its node.
    /// A member never founds: its disk is lost, and a new cluster would take its clients' events.
    /// `beforeFounding` may refuse, or write files that the store must never be without.
    static func prepareServe(
        _ root: String, isMember: Bool, beforeFounding: () throws -> Void
    ) throws -> (path: String, node: NodeID) {
        let (joining, genesis) = (
            "\(root)/\(StoredFile.joiningName)", "\(root)/\(StoredFile.genesisName)"
        )
        if SmallFile.exists(joining), SmallFile.exists(genesis) {
            try FirstStart.prepare(
                "\(root)/\(StoredFile.nodeFolder)", allowedBy: joining, genesis: genesis)
        }
        switch try StoreLayout(root) {
        case .missing(let problem): throw NodeFailure(problem.text)
        case .new where isMember:
            throw NodeFailure(
                "only a start without --node-listen creates a new store. "
                    + StoreProblem.memberWithoutLog(root).text)
        case .new:
            try beforeFounding()
            let data = try found(in: root)
            announce("created a new, empty store in \(root)")
            return (data, Founding.singleMember.id)
        case .found(var directory):
            if let other = directory.serveRoot, other != root {
                throw NodeFailure("\(root) is only a part of a store: use --data \(other)")
            }
            directory.serveRoot = root
            try check(directory)
            // Without an identity the node does not start, and says why.
            return (directory.disk.path, directory.identity?.nodeID ?? Founding.singleMember.id)
        }
    }

    /// A directory without a log is left to the first start, unless its volume is not mounted.
    static func prepareNode(_ path: String) throws {
        switch try StoreLayout(path) {
        case .missing(let problem) where problem.isUnmounted: throw NodeFailure(problem.text)
        case .found(var directory) where directory.prefix.isEmpty:
            directory.serveRoot = nil
            try check(directory)
        default: break
        }
    }

    /// Runs a server. If it fails on a damaged directory, the error gets the advice of `doctor`.
    static func advising(on path: String, _ run: () throws -> Void) throws {
        do { try run() } catch let error where !(error is UsageError) {
            guard case .found(let directory)? = try? StoreLayout(path),
                let advice = advice(for: directory, isAboutFile: "\(error)".hasPrefix(path + "/"))
            else { throw error }
            throw NodeFailure("\(error). \(advice)")
        }
    }

    private static func check(_ directory: StoreDirectory) throws {
        guard !directory.isBackup else {
            throw NodeFailure(
                "\(directory.path) is a backup, or a restore that did not finish: make a data "
                    + "directory from a backup with `daybook restore`")
        }
        let problems = try StoreInspection(directory, .start).problems
        if let refusal = problems.first(where: { $0.severity == .refusal }) {
            throw NodeFailure(refusal.text)
        }
        if let fault = KeyChecks(directory).genesisFault {
            throw NodeFailure(advice(for: directory, isAboutFile: false) ?? fault)
        }
        for problem in problems where problem.severity == .failure {
            announce("warning: \(problem.text)")
        }
    }

    /// `isAboutFile`: the start met damage, which a quick inspection may not find.
    private static func advice(for directory: StoreDirectory, isAboutFile: Bool) -> String? {
        guard let inspection = try? StoreInspection(directory, .quick) else { return nil }
        let texts = inspection.problems.filter { $0.severity >= .failure }.map(\.text)
        if texts.isEmpty { return isAboutFile ? inspection.unreadHint : nil }
        return texts.joined(separator: " ")
    }

    /// The genesis gets its name last, so the next start continues a founding that was interrupted,
    /// and does not take it for a store that has lost its log.
    private static func found(in root: String) throws -> String {
        let (genesis, new) = (
            "\(root)/\(StoredFile.genesisName)", "\(root)/\(StoredFile.newGenesisName)"
        )
        let data = "\(root)/\(StoredFile.nodeFolder)"
        try SmallFile.createDirectory(root)
        if !SmallFile.exists(new) {
            let (entry, token) = Founding.makeCluster([Founding.singleMember], now: .now)
            try SmallFile.writeDurably("\(root)/\(StoredFile.tokenName)", Array("\(token)\n".utf8))
            try GenesisFile(entry, restore: nil).write(to: new)
        }
        let file = try GenesisFile(reading: new)
        if !SmallFile.exists(LogKeyFile.path(beside: genesis)) {
            try LogKeyFile.write(for: file.genesis, beside: genesis)
        }
        if try !SmallFile.exists("\(data)/\(FileName.identity)") || NodeDirectory.lacksGenesis(data)
        {
            try NodeDirectory.found(
                data, genesis: file.entry, node: NodeID(1), incarnation: .random())
        }
        try LogKeyFile.copy(beside: genesis, to: data)
        try Links.rename(new, to: genesis)
        return data
    }

    private static func announce(_ text: String) {
        ServerLog.announce("daybook: \(Printable.text(text))\n")
    }
}
