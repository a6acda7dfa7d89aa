// PLACEHOLDER
enum FileMakerScriptsCommand {
    static let commands: [Command] = []
}
