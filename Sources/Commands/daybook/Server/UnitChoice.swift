import CommandLine
import Diagnosis
import Linux
import Records
import Restoration
import SegmentLog
import StoreCommands

/// Keeps the packaged units apart, which share files and a port: a host runs daybook-serve, or else
/// daybook-node and daybook-gateway. The wrong unit exits before it changes anything.
enum UnitChoice {
    /// The units set it to the genesis of the separate units. Servers without it check nothing.
    static let variable: String = "DAYBOOK_UNITS_GENESIS"

    /// The installation of this server. `data` is the directory of `serve`; nil for a gateway.
    static func installation(data: String?) -> Installation {
        var installation = data == nil ? Installation.separate : .serve
        if let data { installation.dataDirectory = (try? Paths.resolved(data)) ?? data }
        installation.isPackaged = Environment.value(variable) != nil
        installation.isContainer = Installation.local.isContainer
        return installation
    }

    /// `unit` if the package's units and systemd run this server.
    static func running(_ unit: String) -> String? {
        Environment.value(variable) != nil && SmallFile.exists("/run/systemd/system") ? unit : nil
    }

    /// `isMember`: the settings make this `serve` one.
    static func checkServe(_ root: String, isMember: Bool) throws {
        guard let path = Environment.value(variable), SmallFile.exists(path), !isMember,
            !isSingleStore(root, beside: path)
        else { return }
        throw CommandFailure(
            .wrongUnit,
            "this host has \(path), so its units are daybook-node and daybook-gateway. Use those, "
                + "and run `systemctl disable daybook-serve`. If the host has left that cluster, "
                + "move the file away")
    }

    static func checkNodeOrGateway() throws {
        guard let path = Environment.value(variable),
            LocalServer.isServeUnitRunning
                || !SmallFile.exists(path) && StoreDirectory.wasMember(HostFiles.data)
        else { return }
        throw CommandFailure(
            .wrongUnit,
            "this host's unit is daybook-serve: use that. To switch to the units of `daybook setup`, "
                + "unpack the host's archive, run `systemctl disable --now daybook-serve`, and start "
                + "them again")
    }

    /// Whether `root` is a single server's store, as after a restore or before a growth.
    private static func isSingleStore(_ root: String, beside unitsGenesis: String) -> Bool {
        func cluster(_ path: String) -> Identifier? {
            (try? Founding.readGenesis(path))?.genesis.clusterID
        }
        guard case .found(let store)? = try? StoreLayout(root), !store.isInUse,
            let own = cluster("\(root)/\(StoredFile.genesisName)"), store.identity?.clusterID == own
        else { return false }
        guard own == cluster(unitsGenesis) else { return true }
        let setup =
            StoredSetup(readingLogOn: store.disk, isNode: true)
            ?? StoredSetup(readingStateOn: store.disk)
        return setup?.members.count == 1
    }
}
