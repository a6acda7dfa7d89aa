import ClientCommands
import CommandLine
import StoreCommands

/// All commands, collected from the types that declare them.
enum CommandTable {
    /// The sections of `daybook help all`.
    static let groups: [(title: String, commands: [Command])] = [
        group(
            "Events", AppendCommand.commands, ReplayCommand.commands, ExportCommand.commands,
            HistoryCommand.commands, SearchCommand.commands, ReportCommand.commands),
        group(
            "Jobs and FileMaker", RunCommand.commands, CollectCommand.commands,
            FileMakerScriptsCommand.commands),
        group(
            "Scripts and monitors", ScriptsCommand.commands, DismissCommand.commands,
            MonitorCommand.commands, IncidentCommand.commands),
        group(
            "Access", LoginCommand.commands, TokenCommand.commands, TokenResetCommand.commands,
            UserCommand.commands, RoleCommand.commands, ApplicationCommand.commands,
            CanCommand.commands, ProviderCommand.commands),
        group(
            "Alerts and sinks", TargetCommand.commands, TargetKeyCommand.commands,
            MailCommand.commands, AlertCommand.commands, NotificationCommand.commands,
            SinkCommand.commands, SinkRepairCommand.commands, SubscriptionCommand.commands),
        group(
            "Retention", RetentionCommand.commands, CompactCommand.commands,
            CompactionCommand.commands, HoldCommand.commands,
            EraseCommand.commands),
        group(
            "Backups, files and proofs", BackupCommand.commands, RestoreCommand.commands,
            RecoverCommand.commands, RepairCommand.commands,
            RetireBackupCommand.commands,
            VerifyCommand.commands, SegmentListCommand.commands, SegmentInspectCommand.commands,
            SegmentVerifyCommand.commands, LogKeyFile.commands),
        group(
            "Cluster", StatusCommand.commands, HealthCommand.commands, TransferCommand.commands,
            DoctorCommand.commands,
            HostCommand.commands, MemberCommand.commands, SettingsCommand.commands,
            UpgradeCommand.commands),
        group(
            "Servers", SetupCommand.commands, ServerCommandTable.commands, ConfigCommand.commands,
            TLSCommand.commands, DemoCommand.commands, CompletionCommand.commands,
            VersionCommand.commands),
    ]
    static let commands: [Command] = groups.flatMap(\.commands)

    /// The command that `words` begin with.
    static func find(_ words: [String]) -> Command? { CommandNames.match(words)?.command }

    /// A section. A noun that has no `show` of its own gets the general one after its list.
    private static func group(
        _ title: String, _ lists: [Command]...
    ) -> (title: String, commands: [Command]) {
        let commands: [Command] = lists.joined().flatMap { command in
            [command]
                + ShowCommand.commands.filter {
                    command.words == [$0.words[0], "list"] || command.words == [$0.words[0] + "s"]
                }
        }
        return (title, commands)
    }
}
