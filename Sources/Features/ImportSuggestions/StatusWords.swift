import EventFiles
import Records

/// Tells statuses from other text, for guesses and warnings. `JobStatus` decides what is stored.
package enum StatusWords {
    /// Whether it says more than that a run has ended, as `Completed` does.
    static func isSuccess(_ text: String) -> Bool {
        JobStatus.isGood(text)
            && ["ok", "suc", "pass"].contains(where: JobStatus.firstWord(text).hasPrefix)
    }

    static func isStatus(_ text: String) -> Bool {
        JobStatus.isGood(text) || JobStatus.outcome(ofJob: text) != nil
    }

    /// Whether it is a word or two, and no message.
    package static func isShort(_ text: String) -> Bool {
        text.utf8.count <= 24 && text.split { !$0.isLetter }.count <= 2
    }

}
