/// The reasons of a sink's pause on which Daybook acts. They are stored and sent as text, so they never change.
package enum SinkPause {
    /// The sink stands before a restart row, until an administrator says that this store is the real one.
    package static let restored: String =
        "Daybook was restored, so its receiver has to empty its copy and get all events again"

    /// A gateway's report after a restart row. The leader rewinds the sink; an older one pauses it.
    package static func emptied(_ sink: String) -> String {
        "its receiver was told to empty its copy. Refill it: \(refillCommand(sink))"
    }

    package static func refillCommand(_ sink: String) -> String {
        "daybook sink resume \(sink) --from 0"
    }
}
