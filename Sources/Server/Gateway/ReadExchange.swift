import Gateway
import Records

/// The `LogReader` of a request, and what the loop has to know of it while a worker has it.
final class ReadExchange {
    /// nil while it computes.
    var reader: (any LogReader)?
    let grant: EventAccess?
    let surface: Route.Surface
    let isStream: Bool
    var heldBytes: Int = 0

    init(_ reader: any LogReader) {
        self.reader = reader
        (grant, surface, isStream) = (reader.grant, reader.surface, reader.stream != nil)
    }
}
