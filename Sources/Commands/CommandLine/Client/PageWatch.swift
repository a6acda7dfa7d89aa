/// Stops a command whose gateway keeps responding with the same next page.
package struct PageWatch {
    /// A search that runs out of time can repeat its cursor. Beyond so many repeats the command fails.
    static let repeatLimit = 10

    private var cursor: String?
    private var repeats = 0

    package init() {}

    /// Takes the cursor of the next page, which is nil after the last one.
    package mutating func advance(to next: String?) throws(CommandFailure) {
        repeats = next == cursor ? repeats + 1 : 0
        cursor = next
        guard repeats > Self.repeatLimit else { return }
        throw CommandFailure(
            .notReady,
            "the gateway keeps sending the same page, so the result is incomplete: check for a "
                + "proxy that caches its responses, and try again")
    }
}
