import CommandLine
import Linux
import Restoration
import RevisionTables
import SegmentLog
import TreeFiles

/// Every kind of file that Daybook keeps in a data directory or a backup.
package enum StoredFile: CaseIterable, Sendable {
    case segment, manifest, state, identity, vote, persist
    case index, places, columns, tree, erasedRows, repairs, spare, commitMark
    case signingKey, difference, compressionMark, lock
    case genesis, signingKeyCopy, adminToken, targetKey
    case backupMarker, checkpoint, publicKey, piece
    case setAside

    package enum Place: Sendable {
        /// The directory with a node's log.
        case node
        /// The directory that `serve --data` names.
        case serve
        case backup
    }

    /// The code that checks a file, at each depth, and reports it if it is required and missing.
    enum Check: CaseIterable {
        /// `Verification` and `LogDirectory.inspect`. Quick: small files, and the headers and sizes
        /// of segments. Full: every byte and every event.
        case log
        /// `TreeCheck`, only at full depth.
        case tree
        /// The files that describe a backup. They are small, so every depth reads them.
        case backup
        /// `KeyChecks`, likewise.
        case keys
    }

    /// The repair for a node's damaged or missing file. `DamageAdvice` makes the command.
    enum Remedy {
        /// The node makes the file again, or does without it.
        case rebuild
        /// Another file of the store has the same content.
        case copy
        /// Peers have the content. Without peers, the intact entries are salvaged.
        case fetch
        /// The file is this disk's alone. The node joins its cluster again, or is restored.
        case refound
    }

    package static let nodeFolder: String = "node"
    /// The folder with the certificates of `serve`, which the running server checks.
    package static let tlsFolder: String = "tls"
    package static let genesisName: String = "genesis"
    package static let tokenName: String = ServerToken.fileName
    package static let keyCopyName: String = "genesis.\(FileName.logKey)"
    package static let targetKeyName: String = "genesis.target-key"
    /// The file by which `host join` lets the next start of `serve` make a joining disk.
    package static let joiningName: String = "joining"
    /// The mark of a listed host whose new cluster has yet to reach three voters.
    package static let newClusterName: String = "new-cluster"
    /// The mark of a container or listed host that began empty, and so has no clients of plain HTTP.
    package static let httpsOnlyName: String = "https-only"
    /// The files that matter only by being there.
    static let markNames: [String] = [joiningName, newClusterName, httpsOnlyName]
    /// The genesis while `serve` founds a store.
    package static let newGenesisName: String = "genesis.new"
    /// The folder in which `restore --replace` builds a store.
    package static let stagingFolder: String = "node.new"

    private static let temporarySuffixes: [String] = [".new", ".fetched", ".verified", ".replaced"]
    private static let fixedNames: [String: StoredFile] = [
        FileName.manifest(0): .manifest, FileName.manifest(1): .manifest,
        FileName.identity: .identity, FileName.vote: .vote, FileName.persist: .persist,
        FileName.erasedRows: .erasedRows, UnrecordedRepairs.file: .repairs, FileName.spare: .spare,
        FileName.logKey: .signingKey, FileName.difference: .difference,
        FileName.compressionMark: .compressionMark, BackupFiles.lock: .lock, genesisName: .genesis,
        keyCopyName: .signingKeyCopy, tokenName: .adminToken, targetKeyName: .targetKey,
        BackupMarker.name: .backupMarker, TreeCheck.checkpointName: .checkpoint,
        TreeCheck.keyName: .publicKey, FileName.commitMark: .commitMark,
    ]

    /// A temporary file has the kind of the file that it will replace. nil for other programs' files.
    package init?(named name: String) {
        if let suffix = Self.temporarySuffixes.first(where: { name.hasSuffix($0) }) {
            self.init(named: String(name.dropLast(suffix.count)))
            return
        }
        guard let kind = Self.fixedNames[name] ?? Self.numbered(name) else { return nil }
        self = kind
    }

    private static func numbered(_ name: String) -> StoredFile? {
        if FileName.segment(named: name) != nil { return .segment }
        if FileName.archivedSegment(named: name) != nil { return .places }
        if FileName.state(named: name) != nil { return .state }
        if FileName.isColumns(name) { return .columns }
        if FileName.isTree(name) { return .tree }
        if PieceName(name) != nil { return .piece }
        if TableName(name) != nil { return .index }
        return SetAsideStore.isName(name) ? .setAside : nil
    }

    package func belongs(in place: Place) -> Bool { traits.places.contains(place) }
    /// nil if the content does not matter, or the node checks and replaces it when it reads it.
    var check: Check? { traits.check }
    /// nil if the file's check names the remedy itself.
    var remedy: Remedy? { traits.remedy }

    private var traits: (places: [Place], check: Check?, remedy: Remedy?) {
        switch self {
        case .segment: ([.node, .backup], .log, .fetch)
        case .manifest: ([.node, .backup], .log, .copy)
        case .state, .places: ([.node, .backup], .log, .rebuild)
        case .identity, .vote, .persist: ([.node], .log, .refound)
        case .index: ([.node], .log, .rebuild)
        case .tree: ([.node, .backup], .tree, .rebuild)
        case .columns, .erasedRows, .repairs, .spare, .compressionMark: ([.node], nil, .rebuild)
        case .lock: ([.node, .backup], nil, .rebuild)
        case .difference, .commitMark: ([.node], nil, nil)
        case .signingKey: ([.node], .keys, nil)
        case .genesis: ([.serve], .keys, .refound)
        case .signingKeyCopy, .adminToken, .targetKey: ([.serve], .keys, nil)
        case .backupMarker, .checkpoint, .publicKey: ([.backup], .backup, nil)
        case .piece: ([.backup], .log, nil)
        case .setAside: ([.node, .serve], nil, nil)
        }
    }
}
