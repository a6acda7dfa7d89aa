// PLACEHOLDER
enum CollectCommand {
    static let commands: [Command] = []
}
