import ClusterClient
import Gateway
import Linux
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

/// A reader on its way to the worker and back. The box holds its only reference, so that the worker
/// changes it in place.
struct Computation: Sendable {
    let exchange: ExchangeID
    let reader: Locked<(any LogReader)?>
}
