import Records
import Replica

// The messages that a node logs about the integrity of its files.

extension IntegrityNotice {
    func write(to log: ServerLog) {
        switch self {
        case .altered(let alterations):
            log.write(.error, "its files were altered", alterations.fields)
        case .repaired(let alterations):
            log.write(.warning, "altered files are repaired", alterations.fields)
        case .disputed:
            log.write(.warning, "a peer's archive differs: checks all events against the tree")
        case .outvoted:
            log.write(.error, "its archive is not the majority's: stops serving to replace it")
        case .refused(let alteration):
            log.write(
                .error, "a peer's files contradict the tree: keeps its own",
                Alterations(alteration).fields)
        case .diverged(let leader):
            log.write(
                .error, "the leader's log contradicts its own, as after a rollback of disks",
                [("leader", "\(leader)")])
        case .rebuildsTree:
            log.write(.warning, "the tree's files are damaged: rebuilds them from the log")
        }
    }
}

extension Alterations {
    /// The first alteration, and how many there are.
    var fields: [(String, String)] {
        guard let first = listed.first else { return [] }
        return [
            ("sequence", "\(first.sequence)"), ("kind", first.kind.slug),
            ("found", "\(first.found)"), ("expected", "\(first.expected)"),
            ("differences", "\(count)"), ("what", first.message),
        ]
    }
}
