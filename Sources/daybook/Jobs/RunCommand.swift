// PLACEHOLDER
enum RunCommand {
    static let commands: [Command] = []
}
