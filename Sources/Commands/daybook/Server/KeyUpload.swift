import CommandLine
import Diagnosis
import Linux
import StoreCommands

/// The server's part in saving its keys to a bucket, which its backups do.
enum KeyUpload {
    /// What a backup that `serve` starts needs to find and encrypt them; empty without a bucket.
    static func variables(_ arguments: Arguments) throws -> [String: String] {
        guard arguments.value(NightlyBackup.flag.name).map(Bucket.isURL) == true else { return [:] }
        let flags = ServiceSettings.flags.filter { $0.name != "data" }
        let settings = flags.filter { arguments.value($0.name) != nil }.map {
            "\($0.variable)=\(arguments.all($0.name).joined(separator: ","))\n"
        }
        let secret = try KeySecret.forSaving(clusterFile: arguments.value("cluster-secret-file"))
        let variables: [String: String?] = [
            KeySecret.variable: secret?.text, HostKeys.dataVariable: arguments.value("data"),
            HostKeys.targetKeyVariable: arguments.value("target-key"),
            HostKeys.settingsVariable: settings.joined(),
        ]
        return variables.compactMapValues(\.self)
    }

    /// Returns a function for the findings of a host that backs up to a bucket without a secret.
    static func check(_ arguments: Arguments, on host: String) throws -> @Sendable () -> [Finding] {
        let own = try variables(arguments)
        if !own.isEmpty, own[KeySecret.variable] == nil {
            let finding = SetupFindings.keysUnsaved(on: host, settings: "the server's variables")
            return { [finding] }
        }
        guard Environment.value(UnitChoice.variable) != nil else { return { [] } }
        // The package's backups have their own settings, which change without a restart.
        let path = "\(HostFiles.directory)/backup.conf"
        return {
            let file = (try? SmallFile.read(path, limit: 64 * 1_024)) ?? []
            let settings = ServiceSettings.variables(in: file)
            guard settings["BACKUP_DIRECTORY"].map(Bucket.isURL) == true,
                settings[KeySecret.variable, default: ""].isEmpty
            else { return [] }
            return [SetupFindings.keysUnsaved(on: host, settings: path)]
        }
    }
}
