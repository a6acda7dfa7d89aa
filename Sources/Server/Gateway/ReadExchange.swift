import Gateway
import Records

/// A request's `LogReader`, with copies of the properties that the loop needs while the reader is
/// on a worker thread.
final class ReadExchange {
    /// nil while the reader is on a worker thread.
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
